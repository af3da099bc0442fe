// Shapes say what the API takes and answers, in a notation that openapi.cc turns into JSON Schema:
//
//   text int number bool any     offset: 64 bits in a string     time: ms since 1970
//   'a' | 'b'                    one of these texts              Name: a shape of NamedShapes
//   T?                           T or null                       [T]: a list
//   {a: T, b?: T, ...Name}       an object; b may be absent; the fields of Name are there, too
//   {*: T}                       an object with any names
//
// The browser tests check each answer against its shape, and fail at a field that the shape lacks.
#pragma once

#include <string_view>

namespace rmq::console {

// "Name = shape", one after the other. A name is defined before it is used.
std::string_view NamedShapes();

}  // namespace rmq::console
