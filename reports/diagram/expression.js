// Watch expressions, a subset of Python's syntax. Must agree with reports/tty/watch_expressions.py.
// All values are the strings that the trace stores. A RangeError during evaluation means "undefined", shown as "?".
// Another Error means that the text of a value does not determine the result.
const WORD = "[\\p{L}\\p{N}_]",
  NO_FIELD = "unknown field",
  UNREADABLE = "invalid syntax at: ";
const FALSY_VALUES = ["False", "None", "0", "", "[]", "()"];
// A Python repr, which traces use for values that would look alike, or a truncated value.
const OPAQUE_TEXT = /Zxid\(epoch=|frozenset\(|<\w+\.\w+: |(?:^|[=(]|, )'|^\(.|… \([\d,]+ characters\)$/;

const escapeRegExp = (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
const isCollection = (value) => /^[⟨{]/.test(value);
const isTruthy = (value) => (isCollection(value) ? splitElements(value).length > 0 : !FALSY_VALUES.includes(value));
const formatBoolean = (condition) => (condition ? "True" : "False");

function failUndetermined(value, reason) {
  throw new Error(`${value.length > 30 ? `${value.slice(0, 29)}…` : value} ${reason}`);
}

// Returns the top-level elements of a sequence or set, without a suffix such as "at 2.0".
function splitElements(value) {
  const start = value.search(/[⟨{([]/),
    parts = [""];
  for (let i = start, depth = 0; start >= 0 && i < value.length; i++) {
    if ("⟩})]".includes(value[i]) && --depth === 0) {
      if (!isCollection(value)) failUndetermined(value, "is not a sequence or set");
      return parts.join("") ? parts : [];
    }
    if (depth === 1 && value.startsWith(", ", i)) {
      parts.push("");
      i++;
    } else if (depth) parts[parts.length - 1] += value[i];
    if ("⟨{([".includes(value[i])) depth++;
  }
  throw new RangeError("not a sequence or set");
}

// Compares two integers or zxids, component by component. Returns a negative number, zero or a positive number.
function compareNumeric(...values) {
  const [first, second] = values.map((value) => value.split(".").map(parseInteger));
  const i = first.findIndex((part, index) => part !== second[index]);
  if (i < 0) return first.length - second.length;
  return second[i] === undefined || first[i] > second[i] ? 1 : -1;
}

function parseInteger(value) {
  if (!/^-?\d+$/.test(value)) throw new RangeError("not an integer");
  return BigInt(value);
}

// Returns whether an element of `container` is `item`, or has it as a whole word.
// An integer within an element could be a server id, an epoch or a value, so it decides nothing.
function isIn(item, container) {
  const elements = isCollection(container) ? splitElements(container) : [container];
  if (elements.includes(item)) return true;
  const word = new RegExp(`(?<!${WORD}|[.-])${escapeRegExp(item)}(?!${WORD}|\\.)`, "u"),
    element = elements.find((text) => word.test(text));
  if (element !== undefined && /^-?\d+$/.test(item)) failUndetermined(element, `has ${item} only as a part`);
  return element !== undefined;
}

const COMPARISONS = {
  "==": (a, b) => a === b,
  "!=": (a, b) => a !== b,
  in: isIn,
  "not in": (a, b) => !isIn(a, b),
  "<": (a, b) => compareNumeric(a, b) < 0,
  "<=": (a, b) => compareNumeric(a, b) <= 0,
  ">": (a, b) => compareNumeric(a, b) > 0,
  ">=": (a, b) => compareNumeric(a, b) >= 0,
};

function tokenize(text, fields) {
  const names = [...fields]
    .sort((a, b) => b.length - a.length)
    .map(escapeRegExp)
    .join("|");
  const token = new RegExp(
    [
      `\\s*(?:(?<field>${names})(?!${WORD})`,
      `(?<quoted>'[^']*'|"[^"]*")`,
      `(?<sign>not\\s+in(?!${WORD})|(?:and|or|not|in|len)(?!${WORD})|[=!<>]=|[-+*<>()[\\]])`,
      `(?<word>\\d+(?:\\.\\d+)+|${WORD}+))`,
    ].join("|"),
    "uy",
  );
  const tokens = [],
    source = text.trimEnd();
  while (token.lastIndex < source.length) {
    const from = token.lastIndex,
      groups = token.exec(source)?.groups;
    if (!groups) throw new SyntaxError(source[from] === "." ? NO_FIELD : UNREADABLE + source.slice(from));
    tokens.push({
      ...groups,
      word: groups.word ?? groups.quoted?.slice(1, -1),
      sign: groups.sign?.replace(/\s+/, " "),
    });
  }
  if (!tokens.some(({ field }) => field)) throw new SyntaxError(NO_FIELD);
  return tokens;
}

// Compiles `text` by recursive descent into a function from a state (a Map of fields) to a value.
// Throws SyntaxError if `text` is invalid.
function compileExpression(text, fields) {
  const tokens = tokenize(text, fields);
  let position = 0;
  const accept = (...operators) => (operators.includes(tokens[position]?.sign) ? tokens[position++].sign : undefined);
  const expect = (sign) => {
    if (!accept(sign)) throw new SyntaxError(`expected '${sign}'`);
  };

  function parseOr() {
    const left = parseAnd(),
      right = accept("or") && parseOr();
    return right
      ? (state) => {
          const value = left(state);
          return isTruthy(value) ? value : right(state);
        }
      : left;
  }

  function parseAnd() {
    const left = parseNot(),
      right = accept("and") && parseAnd();
    return right
      ? (state) => {
          const value = left(state);
          return isTruthy(value) ? right(state) : value;
        }
      : left;
  }

  function parseNot() {
    const left = accept("not") ? parseNot() : undefined;
    return left ? (state) => formatBoolean(!isTruthy(left(state))) : parseComparison();
  }

  function parseComparison() {
    const terms = [parseSum()],
      operators = [];
    for (let sign; (sign = accept(...Object.keys(COMPARISONS))); terms.push(parseSum())) operators.push(sign);
    if (!operators.length) return terms[0];
    return (state) => {
      const values = terms.map((term) => term(state));
      return formatBoolean(operators.every((sign, i) => COMPARISONS[sign](values[i], values[i + 1])));
    };
  }

  function parseSum() {
    let total = parseProduct();
    for (let sign; (sign = accept("+", "-"));) {
      const left = total,
        right = parseProduct(),
        direction = sign === "+" ? 1n : -1n;
      total = (state) => String(parseInteger(left(state)) + direction * parseInteger(right(state)));
    }
    return total;
  }

  function parseProduct() {
    const left = parseUnaryMinus(),
      right = accept("*") && parseProduct();
    return right ? (state) => String(parseInteger(left(state)) * parseInteger(right(state))) : left;
  }

  function parseUnaryMinus() {
    const left = accept("-") ? parseUnaryMinus() : undefined;
    return left ? (state) => String(-parseInteger(left(state))) : parseSubscript();
  }

  function parseSubscript() {
    let operand = parseAtom();
    while (accept("[")) {
      const container = operand,
        index = parseOr();
      expect("]");
      operand = (state) => {
        const element = splitElements(container(state)).at(Number(parseInteger(index(state))));
        if (element === undefined) throw new RangeError("index out of range");
        return element;
      };
    }
    return operand;
  }

  function parseAtom() {
    if (accept("len")) {
      expect("(");
      const container = parseOr();
      expect(")");
      return (state) => String(splitElements(container(state)).length);
    }
    if (accept("(")) {
      const inner = parseOr();
      expect(")");
      return inner;
    }
    const { field, word } = tokens[position++] ?? {};
    if (field === undefined && word === undefined) throw new SyntaxError("expected a field or a value");
    if (field === undefined) return () => word;
    return (state) => {
      const value = state.get(field);
      if (tokens.length > 1 && OPAQUE_TEXT.test(value)) failUndetermined(value, "is truncated or in Python's notation");
      return value;
    };
  }

  const root = parseOr();
  if (position < tokens.length)
    throw new SyntaxError(UNREADABLE + (tokens[position].sign ?? tokens[position].word ?? tokens[position].field));
  return (state) => {
    try {
      return root(state);
    } catch (error) {
      if (error instanceof RangeError) return "?";
      throw error;
    }
  };
}
