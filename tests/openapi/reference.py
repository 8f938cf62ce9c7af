"""Writes the manual's reference of modules and fields from `GET /v2/schemas/all`."""

import json
import textwrap

GENERATED = "<!-- Generated: UPDATE_DOCS=1 tests/run FIPPLE tests/openapi/test_published.py -->"

FIELDS_HEAD = f"""# Document fields

{GENERATED}

These are the fields that you can write in each of an account's
[collections](../provider/accounts.md#read-and-write). Kazoo's other fields are
[only stored](../office/modules.md#stored-only-fields)."""

HEAD = f"""# Callflow modules

{GENERATED}

A step of a [callflow](callflows.md) names a `module`. Its settings go into `data`, and its branches
into `children`. Every module also takes `skip_module`."""

STORED_ONLY = """## Stored-only fields

Documents keep these fields for Kazoo's clients, but calls ignore them. The schemas mark them
`x-stored-only`."""

# The limit of any text that declares none.
TEXT_MAX = 2048

BRANCH_KEYS = {
    "digits": "digits",
    "hangup_cause": "any other hangup cause",
    "time_rule": "the ID of a time rule or set",
    "value": "names that you choose",
}


def codes(words):
    return ", ".join(f"`{word}`" for word in words)


def paragraph(text):
    return textwrap.fill(text, 100, break_on_hyphens=False, break_long_words=False)


def table(headings, rows):
    lines = [[cell.replace("|", "\\|") for cell in row] for row in [headings, *rows]]
    first, *rest = (f"| {' | '.join(line)} |" for line in lines)
    return "\n".join([first, "|---" * len(headings) + "|", *rest])


def fields(schema, above=""):
    """Yields each field's path, its schema, and whether it is required."""
    for name in schema.get("x-order", schema.get("properties", [])):
        field = schema["properties"][name]
        yield above + name, field, name in schema.get("required", [])
        if not is_ignored(field):
            yield from fields(field, f"{above}{name}.")
    for key, mark in [("items", "[]."), ("additionalProperties", ".*.")]:
        if key in schema:
            yield from fields(schema[key], above[:-1] + mark)
    if "anyOf" in schema:
        yield from fields(schema["anyOf"][0], above)


def is_ignored(field):
    return field.get("x-effect") == "ignored"


def is_listed(path, field):
    return path != "skip_module" and field.get("x-writer") != "node" and not is_ignored(field)


def ignored(schema):
    return codes(path for path, field, _ in fields(schema) if is_ignored(field))


def values(field):
    if "enum" in field:
        return codes(field["enum"]).replace(codes(range(10)), "`0` to `9`")
    if "anyOf" in field:
        return " or ".join(map(values, field["anyOf"]))
    if kinds := field.get("x-refers-to", {}).get("types"):
        return " or ".join(kinds) + (" IDs" if "items" in field else " ID")
    if field.get("maxLength", TEXT_MAX) < TEXT_MAX:
        return f"up to {field['maxLength']:,} characters"
    if "items" in field:
        items = values(field["items"])
        return f"list of {items}" + "s" * ("enum" not in field["items"] and items[-1] != "s")
    if field.get("maximum", 1e9) < 1e9:
        return f"{field['minimum']:,} to {field['maximum']:,} {field.get('x-unit', '')}".strip()
    return field.get("x-unit") or field.get("type", "any")


def setting(path, field, is_required):
    default = codes([json.dumps(field["default"]).strip('"')] if "default" in field else [])
    return [
        f"`{path}`",
        values(field),
        "required" if is_required else default,
        field["description"],
    ]


def module(name, schema):
    yield f"### {name}"
    yield paragraph(f"{schema['description']}.")
    rows = [it for it in fields(schema) if is_listed(*it[:2])]
    if rows:
        yield table(["setting", "value", "default", "meaning"], [setting(*it) for it in rows])
    branches = [f"`{it['key']}` ({it['title']})" for it in schema["x-branches"]]
    branches += [BRANCH_KEYS[keys]] if (keys := schema.get("x-branch-keys")) else []
    stored = f" Stored only: {ignored(schema)}." if ignored(schema) else ""
    yield paragraph(f"Branches: {', '.join(branches).replace(' (Then)', '') or 'none'}.{stored}")


def modules_page(schemas):
    modules = {name.split(".")[1]: it for name, it in sorted(schemas.items()) if "." in name}
    index = {}
    for name, schema in modules.items():
        index.setdefault(schema["x-category"], []).append(f"[`{name}`](#{name})")
    overview = table(["purpose", "modules"], [[it, ", ".join(index[it])] for it in sorted(index)])
    sections = [block for entry in modules.items() for block in module(*entry)]
    stored = [[name, ignored(it)] for name, it in sorted(schemas.items()) if "." not in name]
    stored = table(["collection", "stored only"], [row for row in stored if row[1]])
    return "\n\n".join([HEAD, overview, "## Modules", *sections, STORED_ONLY, stored]) + "\n"


def collection_rows(name, schema, seen):
    """An object with the same fields as an earlier one refers to that, through `seen`."""
    skipped = ()
    for path, field, is_required in fields(schema):
        if path.startswith(skipped) or not is_listed(path, field) or field.get("x-stored-only"):
            continue
        row = setting(path, field, is_required)
        inner = [setting(*it) for it in fields(field)]
        where, first = seen.setdefault(str(inner), (name, path))
        if len(inner) > 2 and (where, first) != (name, path):
            row[1] = f"like `{first}`" + f" in [{where}](#{where})" * (where != name)
            skipped += (f"{path}.", f"{path}[]")
        yield row


def fields_page(schemas):
    names, seen = [name for name in sorted(schemas) if "." not in name], {}
    blocks = [FIELDS_HEAD, paragraph(", ".join(f"[{name}](#{name})" for name in names))]
    for name in names:
        blocks.append(f"## {name}")
        if about := schemas[name].get("description"):
            blocks.append(paragraph(f"{about}."))
        rows = collection_rows(name, schemas[name], seen)
        blocks.append(table(["field", "value", "default", "meaning"], rows))
    return "\n\n".join(blocks) + "\n"
