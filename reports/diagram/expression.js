// Expressions over the state, in a part of Python's grammar: `reports/tty/watch_expressions.py` has the same for the terminal.
// Every value is the text that the run has of it. `expression` throws what is wrong with the text.
const WORD = "[\\p{L}\\p{N}_]", NO_FIELD = "no field is called so", UNREADABLE = "this cannot be read from here on: ";
const EMPTY = ["False", "None", "0", "", "⟨⟩", "{}", "[]", "()"];

const literally = (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
const isTrue = (value) => !EMPTY.includes(value);
const said = (truth) => (truth ? "True" : "False");

// The members of the tuple or set that a value begins with.
function partsOf(value) {
  const start = value.search(/[⟨{([]/), parts = [""];
  for (let i = start, depth = 0; start >= 0 && i < value.length; i++) {
    if ("⟩})]".includes(value[i]) && --depth === 0) return parts.join("") ? parts : [];
    if (depth === 1 && value.startsWith(", ", i)) { parts.push(""); i++; } else if (depth) parts[parts.length - 1] += value[i];
    if ("⟨{([".includes(value[i])) depth++;
  }
  throw new RangeError("it has no parts");
}

// Below 0 if the first comes first: numbers, and zxids part by part.
function order(...values) {
  const [first, second] = values.map((value) => value.split(".").map(number));
  const i = first.findIndex((part, place) => part !== second[place]);
  if (i < 0) return first.length - second.length;
  return second[i] === undefined || first[i] > second[i] ? 1 : -1;
}

function number(value) {
  if (!/^-?\d+$/.test(value)) throw new RangeError("it is no number");
  return BigInt(value);
}

const isIn = (one, other) => new RegExp(`(?<!${WORD}|[.-])${literally(one)}(?!${WORD}|\\.)`, "u").test(other);
const COMPARED = {
  "==": (a, b) => a === b, "!=": (a, b) => a !== b, in: isIn, "not in": (a, b) => !isIn(a, b),
  "<": (a, b) => order(a, b) < 0, "<=": (a, b) => order(a, b) <= 0, ">": (a, b) => order(a, b) > 0, ">=": (a, b) => order(a, b) >= 0,
};

function tokensOf(text, fields) {
  const names = [...fields].sort((a, b) => b.length - a.length).map(literally).join("|");
  const token = new RegExp([
    `\\s*(?:(?<field>${names})(?!${WORD})`, `(?<quoted>'[^']*'|"[^"]*")`, `(?<sign>not\\s+in(?!${WORD})|(?:and|or|not|in|len)(?!${WORD})|[=!<>]=|[-+*<>()[\\]])`,
    `(?<word>\\d+(?:\\.\\d+)+|${WORD}+))`].join("|"), "uy");
  const tokens = [], whole = text.trimEnd();
  while (token.lastIndex < whole.length) {
    const from = token.lastIndex, found = token.exec(whole)?.groups;
    if (!found) throw new SyntaxError(whole[from] === "." ? NO_FIELD : UNREADABLE + whole.slice(from));
    tokens.push({ ...found, word: found.word ?? found.quoted?.slice(1, -1), sign: found.sign?.replace(/\s+/, " ") });
  }
  if (!tokens.some(({ field }) => field)) throw new SyntaxError(NO_FIELD);
  return tokens;
}

function expression(text, fields) {
  const tokens = tokensOf(text, fields);
  let at = 0;
  const take = (...signs) => (signs.includes(tokens[at]?.sign) ? tokens[at++].sign : undefined);
  const need = (sign) => { if (!take(sign)) throw new SyntaxError(`${sign} is missing`); };

  function either() {
    const one = both(), other = take("or") && either();
    return other ? (state) => { const value = one(state); return isTrue(value) ? value : other(state); } : one;
  }

  function both() {
    const one = negated(), other = take("and") && both();
    return other ? (state) => { const value = one(state); return isTrue(value) ? other(state) : value; } : one;
  }

  function negated() {
    const one = take("not") ? negated() : undefined;
    return one ? (state) => said(!isTrue(one(state))) : compared();
  }

  function compared() {
    const terms = [sum()], signs = [];
    for (let sign; (sign = take(...Object.keys(COMPARED))); terms.push(sum())) signs.push(sign);
    if (!signs.length) return terms[0];
    return (state) => {
      const values = terms.map((term) => term(state));
      return said(signs.every((sign, i) => COMPARED[sign](values[i], values[i + 1])));
    };
  }

  function sum() {
    let all = product();
    for (let sign; (sign = take("+", "-"));) {
      const one = all, other = product(), way = sign === "+" ? 1n : -1n;
      all = (state) => String(number(one(state)) + way * number(other(state)));
    }
    return all;
  }

  function product() {
    const one = signed(), other = take("*") && product();
    return other ? (state) => String(number(one(state)) * number(other(state))) : one;
  }

  function signed() {
    const one = take("-") ? signed() : undefined;
    return one ? (state) => String(-number(one(state))) : part();
  }

  function part() {
    let whole = atom();
    while (take("[")) {
      const group = whole, place = either();
      need("]");
      whole = (state) => {
        const found = partsOf(group(state)).at(Number(number(place(state))));
        if (found === undefined) throw new RangeError("it has no such part");
        return found;
      };
    }
    return whole;
  }

  function atom() {
    if (take("len")) {
      need("(");
      const group = either();
      need(")");
      return (state) => String(partsOf(group(state)).length);
    }
    if (take("(")) {
      const inner = either();
      need(")");
      return inner;
    }
    const { field, word } = tokens[at++] ?? {};
    if (field === undefined && word === undefined) throw new SyntaxError("something is missing");
    return (state) => (field === undefined ? word : state.get(field));
  }

  const whole = either();
  if (at < tokens.length) throw new SyntaxError(UNREADABLE + (tokens[at].sign ?? tokens[at].word ?? tokens[at].field));
  return (state) => {
    try {
      return whole(state);
    } catch (error) {
      if (error instanceof RangeError) return "?";
      throw error;
    }
  };
}
