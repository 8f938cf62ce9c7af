"""Compares JSON with /openapi.json, more strictly than a client: no field may be undescribed."""


class Description:
    def __init__(self, node):
        self.api = node.ask("GET", "/openapi.json")
        self.schemas = self.api["components"]["schemas"]
        self.closed = {name: self.close(schema) for name, schema in self.schemas.items()}

    def resolve(self, schema):
        """Follows a reference, and merges the parts of an `allOf`."""
        if "$ref" in schema:
            schema = self.schemas[schema["$ref"].rpartition("/")[2]]
        if "allOf" not in schema:
            return schema
        parts = [*map(self.resolve, schema["allOf"]), schema]
        fields = {name: it for part in parts for name, it in part.get("properties", {}).items()}
        required = {name for part in parts for name in part.get("required", [])}
        return {"type": "object", "properties": fields, "required": sorted(required)}

    def close(self, schema):
        if isinstance(schema, list):
            return list(map(self.close, schema))
        if not isinstance(schema, dict):
            return schema
        schema = self.resolve(schema) if "allOf" in schema else schema
        inner = {key: self.close(value) for key, value in schema.items()}
        return ({"additionalProperties": False} if "properties" in schema else {}) | inner

    def faults(self, schema, value):
        import jsonschema_rs

        validator = jsonschema_rs.validator_for(schema | {"components": {"schemas": self.closed}})
        return [f"{it.instance_path}: {it.message}" for it in validator.iter_errors(value)]

    def response(self, path, method="get", status=200):
        """The schema of a route's JSON response, if it has one."""
        response = self.api["paths"][path][method]["responses"].get(str(status), {})
        return response.get("content", {}).get("application/json", {}).get("schema")

    def variants(self, union, key):
        """The schemas of a union, by the values of its key."""
        found = {}
        for variant in self.schemas[union]["oneOf"]:
            field = self.resolve(variant)["properties"][key]
            found |= dict.fromkeys(field.get("enum") or [field["const"]], variant)
        return found
