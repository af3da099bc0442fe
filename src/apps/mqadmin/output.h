// Output: what one run prints. A subcommand says everything twice, as text by Print and as JSON by
// Row or Whole, and the one that was asked for comes out. With --json stdout gets one value, or one
// for each round (MQADMIN-4).
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "apps/mqadmin/mqadmin.h"
#include "apps/mqadmin/text.h"
#include "wire/json_bean.h"

namespace rmq::mqadmin {

// The text of a JSON value.
struct Json {
  std::string text;
};

// A member of a JSON object: text, a number, a bean or a container of them.
struct Cell {
  template <typename T>
  Cell(std::string_view cell_name, const T& value) : name(cell_name) {
    if constexpr (std::is_same_v<T, Json>) {
      json = value;
    } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      wire::AppendJsonString(json.text, value, wire::JsonEscape::kNonAscii);
    } else {
      json.text = wire::ToJson(value, wire::kStandardJson);
    }
  }
  std::string_view name;
  Json json;
};
Json JsonObject(std::initializer_list<Cell> cells);
// REQUIRES: `object` is a JSON object that has a member.
void AddCell(Json& object, const Cell& cell);
Json JsonList(const std::vector<Json>& items);

class Output {
 public:
  // `speaker` begins each line on stderr.
  Output(const Shell& shell, std::string speaker, bool json)
      : shell_(shell), speaker_(std::move(speaker)), json_(json) {}

  bool json() const { return json_; }

  template <typename... Values>
  void Print(fmt::format_string<const Values&...> format, const Values&... values) {
    if (!json_) Append(Safe(format, values...));
  }
  // Text of several lines, each made Printable.
  void PrintLines(std::string_view text);
  // A message's body and a line break. Only a terminal gets it Printable (MQADMIN-5).
  void PrintBody(std::string_view body);
  // The next element of the array that the output is.
  void Row(std::initializer_list<Cell> cells) { Row(JsonObject(cells)); }
  void Row(const Json& row);
  // The output, where that is no array.
  void Whole(const Json& value);

  // One line on stderr. After Report the run has failed, although it goes on.
  void Note(std::string_view text);
  void Report(const Error& error);
  void Report(const std::vector<Error>& errors);
  bool failed() const { return failed_; }
  // A comparison has found a difference, which the exit code tells.
  void NoteDifference() { has_difference_ = true; }
  bool has_difference() const { return has_difference_; }

  void Flush();
  // Ends the JSON value of a run or round, and flushes.
  void EndValue();

 private:
  void Append(std::string_view text);

  const Shell& shell_;
  const std::string speaker_;
  const bool json_;
  std::string pending_;
  enum { kNoValue, kInArray, kValueDone } state_ = kNoValue;
  bool failed_ = false;
  bool has_difference_ = false;
};

}  // namespace rmq::mqadmin
