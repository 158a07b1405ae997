"""Compares the inventory of a plan with the folders."""

from itertools import combinations


def list_facts(image):
    count = image.znode_count if image.last else None
    return {"current_epoch": image.epoch, "last_zxid": image.last, "znode_count": count}


def list_differences(znodes, others):
    return {
        "extra": znodes.keys() - others.keys(),
        "missing": others.keys() - znodes.keys(),
        "changed": {path for path in znodes.keys() & others.keys() if znodes[path] != others[path]},
    }


def check_row(oracle, row, name):
    image = oracle.folders[name]
    given = row | {"last_zxid": int(row["last_zxid"] or "0", 16)}
    for key, value in list_facts(image).items():
        if given[key] != value:
            yield f"false {key}: {name} has {value}, not {given[key]}"
    # A row may take the time from any of its folders, and only a log has it.
    is_logged = any(image.last in oracle.folders[each].records for each in row["names"])
    if row["time"] != oracle.truth.times.get(image.head) and (is_logged or row["time"] is not None):
        yield f"false time: {name}"
    other = oracle.folders[row["compared_with"] or name]
    for key, paths in list_differences(image.znodes, other.znodes).items():
        count, listed = row[key]["count"], row[key]["paths"]
        if count != len(paths) or sorted(listed) != sorted(path or "/" for path in paths):
            yield f"false {key} paths: {name} has {sorted(paths)}, not {count} with {listed}"


def check_inventory(oracle, rows):
    names = sorted(name for row in rows for name in row["names"])
    folders = sorted(name for name, each in oracle.folders.items() if each.last or name not in oracle.copies)
    if names != folders:
        yield f"false inventory: it lists {names}, not {folders}"
        return
    for row in rows:
        for name in row["names"]:
            yield from check_row(oracle, row, name)
        first, *others = (oracle.folders[name].znodes for name in row["names"])
        if any(each != first for each in others):
            yield f"shared row: the trees of {row['names']} differ"
    for pair in combinations(rows, 2):
        one, other = (oracle.folders[row["names"][0]] for row in pair)
        is_equal = (list_facts(one), one.head, one.znodes) == (list_facts(other), other.head, other.znodes)
        if is_equal and pair[0]["defect"] == pair[1]["defect"]:
            yield f"separate rows: {pair[0]['names']} and {pair[1]['names']} are equal"
        have_other_data = one.last and other.last and one.znodes != other.znodes
        if have_other_data and not any(row["compared_with"] for row in pair):
            yield f"uncompared rows: {pair[0]['names']} and {pair[1]['names']}"
