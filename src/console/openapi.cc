// The API as an OpenAPI 3.1 document, made of the table of routes and their shapes (CONSOLE-30).
#include <fmt/format.h>

#include "base/text.h"
#include "base/version.h"
#include "console/handlers.h"
#include "console/routes.h"
#include "console/shapes.h"

namespace rmq::console {
namespace {

struct Shape {
  struct Field {
    std::string name;
    bool required = true;
    Json schema;
  };
  Json schema;
  std::vector<Field> fields;  // of an object
};
using ShapesByName = std::map<std::string, Shape, std::less<>>;

Json SchemaOfType(std::string_view type) {
  return Json::Object({{"type", type}});
}

Json ReferenceTo(std::string_view name) {
  return Json::Object({{"$ref", fmt::format("#/components/schemas/{}", name)}});
}

std::optional<Json> SchemaOfWord(std::string_view word) {
  if (word == "text") return SchemaOfType("string");
  if (word == "int") return SchemaOfType("integer");
  if (word == "number") return SchemaOfType("number");
  if (word == "bool") return SchemaOfType("boolean");
  if (word == "offset") return SchemaOfType("string").Set("pattern", "^-?[0-9]+$");
  if (word == "time") return SchemaOfType("integer").Set("description", "ms since 1970");
  return word == "any" ? std::optional(Json::Object({})) : std::nullopt;
}

// Reads the notation of shapes.h. kCorruption quotes the text at which it can't go on.
class ShapeReader {
 public:
  ShapeReader(std::string_view text, const ShapesByName& named) : rest_(text), named_(named) {}

  Result<Shape> Read() {
    RMQ_TRY(Shape shape, ReadPlain());
    if (!Take("?")) return shape;
    const Json either = Json::Array().Push(shape.schema).Push(SchemaOfType("null"));
    return Shape{Json::Object({{"anyOf", either}})};
  }

  // Empty if none comes next.
  std::string TakeName() {
    Take("");
    size_t size = 0;
    while (size < rest_.size() && (std::isalnum(rest_[size]) != 0 || rest_[size] == '_')) ++size;
    return std::string(std::exchange(rest_, rest_.substr(size)).substr(0, size));
  }
  Result<void> Expect(std::string_view sign) {
    if (Take(sign)) return {};
    return Wrong(fmt::format("'{}' is missing", sign));
  }
  bool AtEnd() { return Take("") && rest_.empty(); }

 private:
  bool Take(std::string_view sign) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \n"), rest_.size()));
    if (!rest_.starts_with(sign)) return false;
    rest_.remove_prefix(sign.size());
    return true;
  }
  std::unexpected<Error> Wrong(std::string_view why) const {
    return Fail(ErrorCode::kCorruption, fmt::format("shape: {} before '{:.40}'", why, rest_));
  }

  Result<Shape> ReadPlain() {
    if (Take("{")) return ReadObject();
    if (Take("[")) {
      RMQ_TRY(const Shape item, Read());
      RMQ_TRY(Expect("]"));
      return Shape{SchemaOfType("array").Set("items", item.schema)};
    }
    if (Take("'")) {
      Json choices = Json::Array().Push(TakePart(rest_, '\''));
      while (Take("|") && Take("'")) choices.Push(TakePart(rest_, '\''));
      return Shape{SchemaOfType("string").Set("enum", choices)};
    }
    const std::string name = TakeName();
    if (const auto schema = SchemaOfWord(name)) return Shape{*schema};
    const auto found = named_.find(name);
    if (found == named_.end()) return Wrong(fmt::format("'{}' is not defined", name));
    return Shape{ReferenceTo(name), found->second.fields};
  }

  Result<Shape> ReadObject() {
    Shape object{SchemaOfType("object")};
    if (Take("*:")) {
      RMQ_TRY(const Shape value, Read());
      RMQ_TRY(Expect("}"));
      return Shape{object.schema.Set("additionalProperties", value.schema)};
    }
    do {
      RMQ_TRY(ReadField(object.fields));
    } while (Take(","));
    RMQ_TRY(Expect("}"));
    Json properties = Json::Object({});
    Json required = Json::Array();
    for (const Shape::Field& field : object.fields) {
      properties.Set(field.name, field.schema);
      if (field.required) required.Push(field.name);
    }
    object.schema.Set("properties", properties).Set("required", required);
    return object;
  }

  Result<void> ReadField(std::vector<Shape::Field>& fields) {
    if (Take("...")) {
      RMQ_TRY(const Shape other, ReadPlain());
      fields.insert(fields.end(), other.fields.begin(), other.fields.end());
      return {};
    }
    const std::string name = TakeName();
    const bool required = !Take("?");
    RMQ_TRY(Expect(":"));
    RMQ_TRY(const Shape value, Read());
    fields.push_back({name, required, value.schema});
    return {};
  }

  std::string_view rest_;
  const ShapesByName& named_;
};

Result<ShapesByName> ReadNamedShapes() {
  ShapesByName named;
  for (ShapeReader reader(NamedShapes(), named); !reader.AtEnd();) {
    const std::string name = reader.TakeName();
    RMQ_TRY(reader.Expect("="));
    RMQ_TRY(Shape shape, reader.Read());
    named.emplace(name, std::move(shape));
  }
  return named;
}

Json ContentOf(std::string_view type, const Json& schema) {
  return Json::Object({{type, Json::Object({{"schema", schema}})}});
}

Json Parameter(std::string_view in, const Shape::Field& field) {
  return Json::Object(
      {{"name", field.name}, {"in", in}, {"required", field.required}, {"schema", field.schema}});
}

Result<Json> ResponsesOf(const Route& route, const ShapesByName& named) {
  constexpr std::string_view kEvents = "events ";
  const bool streams = route.gives.starts_with(kEvents);
  Json success = Json::Object({{"description", streams ? "The data of each event" : "Success"}});
  if (route.gives == "bytes") {
    success.Set("content", ContentOf("application/octet-stream", Json::Object({})));
  } else {
    RMQ_TRY(const Shape shape,
            ShapeReader(route.gives.substr(streams ? kEvents.size() : 0), named).Read());
    success.Set("content",
                ContentOf(streams ? "text/event-stream" : "application/json", shape.schema));
  }
  const Json problem =
      Json::Object({{"description", "Cause and remedy"},
                    {"content", ContentOf("application/json", ReferenceTo("Problem"))}});
  return Json::Object({{"200", success}, {"default", problem}});
}

Json ParametersOf(const Route& route, const Shape& takes) {
  const Json text = SchemaOfType("string");
  Json parameters = Json::Array();
  for (std::string_view rest = route.path; !rest.empty();) {
    const std::string_view part = TakePart(rest, '/');
    if (!part.starts_with('{')) continue;
    parameters.Push(Parameter("path", {std::string(part.substr(1, part.size() - 2)), true, text}));
  }
  parameters.Push(Parameter("query", {"cluster", false, text}));
  if (route.method != "GET") {
    return parameters.Push(Parameter("header", {"X-Requested-With", true, text}));
  }
  for (const Shape::Field& field : takes.fields) parameters.Push(Parameter("query", field));
  if (route.needs == Route::Needs::kState) {
    parameters.Push(Parameter("query", {"at", false, *SchemaOfWord("time")}));
    parameters.Push(Parameter("query", {"run", false, *SchemaOfWord("int")}));
  }
  return parameters;
}

Result<Json> OperationOf(const Route& route, const ShapesByName& named) {
  Shape takes;
  if (!route.takes.empty()) {
    RMQ_TRY(takes, ShapeReader(route.takes, named).Read());
  }
  RMQ_TRY(const Json responses, ResponsesOf(route, named));
  Json operation = Json::Object({{"summary", route.summary},
                                 {"parameters", ParametersOf(route, takes)},
                                 {"responses", responses}});
  if (route.method != "GET" && !route.takes.empty()) {
    operation.Set("requestBody",
                  Json::Object({{"required", true},
                                {"content", ContentOf("application/json", takes.schema)}}));
  }
  if (route.needs == Route::Needs::kNoLogin) operation.Set("security", Json::Array());
  if (route.changes() || route.is_for_admins()) {
    operation.Set("description",
                  fmt::format("Needs the role {}.", route.is_for_admins() ? "admin" : "operator"));
  }
  return operation;
}

Result<Json> PathsOfRoutes(const ShapesByName& named) {
  std::map<std::string, Json> by_path;
  for (const Route& route : Routes()) {
    const std::string method = LowerCase(route.method);
    RMQ_TRY(const Json operation, OperationOf(route, named));
    by_path.try_emplace(fmt::format("/{}", route.path), Json::Object({}))
        .first->second.Set(method, operation);
  }
  Json paths = Json::Object({});
  for (const auto& [path, operations] : by_path) paths.Set(path, operations);
  return paths;
}

}  // namespace

Reply GetOpenApi(Call&) {
  RMQ_TRY(const ShapesByName named, ReadNamedShapes());
  RMQ_TRY(const Json paths, PathsOfRoutes(named));
  Json schemas = Json::Object({});
  for (const auto& [name, shape] : named) schemas.Set(name, shape.schema);
  const Json logins = Json::Raw(R"({"password": {"type": "http", "scheme": "basic"},)"
                                R"( "token": {"type": "http", "scheme": "bearer"}})");
  return Json::Object(
      {{"openapi", "3.1.0"},
       {"info", Json::Object({{"title", "RocketMQ Console"}, {"version", kVersion}})},
       {"servers", Json::Raw(R"([{"url": "."}])")},
       {"security", Json::Raw(R"([{}, {"password": []}, {"token": []}])")},
       {"paths", paths},
       {"components", Json::Object({{"schemas", schemas}, {"securitySchemes", logins}})}});
}

}  // namespace rmq::console
