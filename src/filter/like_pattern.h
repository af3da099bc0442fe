// The pattern of a LIKE, prepared for matching. `%` stands for any text, `_` for one character of
// UTF-8. A match reads the text once and never goes back. Pure; immutable.
// Rules: SQL-7 and SQL-11 in spec/filter/sql92.md.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::filter {

class LikePattern {
 public:
  // `escape` is one character, or empty. The character behind it stands for itself.
  LikePattern(std::string_view pattern, std::string_view escape);

  bool Matches(std::string_view text) const;
  // Whether a match may read the whole text, and not only its begin and its end.
  bool searches() const { return parts_.size() > 2; }

 private:
  // What stands before, between or behind the `%`. The functions return npos if it is not there.
  struct Part {
    std::string bytes;
    std::vector<bool> wildcard;  // for each byte: whether it is a `_` that stands for a character
    bool has_wildcard = false;

    // Where it ends if `text` begins with it.
    size_t MatchAtBegin(std::string_view text) const;
    // Where it begins if `text` ends with it.
    size_t MatchAtEnd(std::string_view text) const;
    // Where its first occurrence ends.
    size_t Search(std::string_view text) const;
    size_t SearchWithWildcards(std::string_view text) const;
  };

  std::vector<Part> parts_;  // only the first and the last may be empty
};

// As string_view::find, in linear time.
size_t FindText(std::string_view text, std::string_view wanted);

}  // namespace rmq::filter
