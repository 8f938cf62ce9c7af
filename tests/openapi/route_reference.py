"""Writes the manual's reference of routes from `GET /openapi.json`."""

from openapi.reference import GENERATED, codes, paragraph, table

HEAD = f"""# REST routes

{GENERATED}

[The REST API](../developer/rest.md) explains authentication and errors. For request and response
bodies, open `/docs` on any node, or on [the demo](../demo.md).

The operator can use every route. The last column names the other [roles](../office/logins.md) that
can, and *owner* is an employee, for their own documents. Lists also take
[paging, CSV](../developer/rest.md#pagination) and [filters](../provider/accounts.md#lists), and
writes [`strict` and `dry_run`](../developer/validation.md)."""

COLLECTIONS = """These collections have the [usual routes](../provider/accounts.md#read-and-write)
and [`used_by`](../office/references.md#rest), which the table leaves out:"""

ACCOUNT = "/v2/accounts/{account_id}"
USUAL = [
    *((method, "") for method in ("get", "put")),
    *((method, "/{id}") for method in ("get", "post", "patch", "delete")),
    ("get", "/{id}/used_by"),
]
LIST_PARAMETERS = ("page_size", "start_key", "partial", "has_key", "full_docs")
COMMON_PARAMETERS = ("strict", "dry_run", *LIST_PARAMETERS)
HEADINGS = ["route", "purpose", "query", "also for"]


def query(operation, shared):
    for parameter in operation.get("parameters", []):
        found = shared[parameter["$ref"].split("/")[-1]] if "$ref" in parameter else parameter
        if found["in"] == "query" and found["name"] not in COMMON_PARAMETERS:
            yield found["name"]


def page(description):
    operations = {
        (method, path): operation
        for path, methods in sorted(description["paths"].items())
        for method, operation in methods.items()
        if method != "parameters"
    }
    collections = []
    for path in sorted(description["paths"]):
        usual = {(method, path + end) for method, end in USUAL}
        if usual <= operations.keys():
            collections.append("[{0}](fields.md#{0})".format(path.split("/")[-1]))
            operations = {key: it for key, it in operations.items() if key not in usual}
    cluster, account = [], []
    for (method, path), operation in operations.items():
        roles = [it.replace("_", " ") for it in operation["x-access"] if it != "operator"]
        route = f"`{method.upper()} {path.removeprefix(ACCOUNT + '/')}`"
        parameters = codes(query(operation, description["components"]["parameters"]))
        row = [route, operation["summary"], parameters, ", ".join(roles)]
        (account if path.startswith(ACCOUNT) else cluster).append(row)
    blocks = [
        HEAD,
        "## The cluster, calls and logins",
        table(HEADINGS, cluster),
        "## An account",
        f"Relative paths are below `{ACCOUNT}`.",
        COLLECTIONS,
        paragraph(", ".join(collections)),
        table(HEADINGS, account),
    ]
    return "\n\n".join(blocks) + "\n"
