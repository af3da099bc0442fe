#include <fmt/format.h>

#include "apps/mqadmin/arguments.h"
#include "apps/mqadmin/subcommand.h"

namespace rmq::mqadmin {
namespace {

// For the inside of single quotes, in a description of zsh's.
std::string ZshText(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '[' || c == ']' || c == ':') escaped += '\\';
    escaped += c == '\'' ? std::string("'\\''") : std::string(1, c);
  }
  return escaped;
}

std::vector<std::string> SpellingsOf(const Option& option) {
  std::vector<std::string> names = {fmt::format("--{}", option.long_name)};
  if (!option.short_name.empty()) names.push_back(FlagName(option));
  return names;
}

}  // namespace

std::string BashCompletion(const std::vector<Subject>& subjects) {
  std::string names;
  std::string cases;
  for (const Subject& subject : subjects) {
    for (const Subcommand& subcommand : subject.subcommands) {
      names += fmt::format("{} ", subcommand.name);
      std::string flags;
      std::string bools;
      std::string paths;
      std::string values;
      for (const Option& option : AllOptions(subcommand)) {
        for (const std::string& name : SpellingsOf(option)) {
          flags += name + ' ';
          if (option.takes == kBool) bools += name + ' ';
          if (option.takes == kPath) paths += name + ' ';
          if (option.takes != kNothing) values += name + ' ';
        }
      }
      cases += fmt::format("    {}) words='{}' bools='{}' paths='{}' values='{}' ;;\n",
                           subcommand.name, flags, bools, paths, values);
    }
  }
  return fmt::format(R"sh(# source <(mqadmin completion bash)
_mqadmin() {{
  local now=${{COMP_WORDS[COMP_CWORD]}} before=" ${{COMP_WORDS[COMP_CWORD - 1]}} "
  local names='{}' words= bools= paths= values=
  COMPREPLY=()
  case ${{COMP_WORDS[1]}} in
    help) words=$names ;;
    completion) words='bash zsh' ;;
{}  esac
  if ((COMP_CWORD == 1)); then
    words="help completion $names"
  elif [[ " $bools" == *"$before"* ]]; then
    words='true false'
  elif [[ " $paths" == *"$before"* ]]; then
    compopt -o default 2>/dev/null
    return 0
  elif [[ " $values" == *"$before"* ]]; then
    return 0
  fi
  COMPREPLY=($(compgen -W "$words" -- "$now"))
}}
complete -F _mqadmin mqadmin
)sh",
                     names, cases);
}

std::string ZshCompletion(const std::vector<Subject>& subjects) {
  std::string names;
  std::string cases;
  for (const Subject& subject : subjects) {
    for (const Subcommand& subcommand : subject.subcommands) {
      names += fmt::format("    '{}:{}'\n", subcommand.name, ZshText(subcommand.summary));
      cases += fmt::format("    {}) _arguments", subcommand.name);
      for (const Option& option : AllOptions(subcommand)) {
        const std::string_view value = option.takes == kNothing ? ""
                                       : option.takes == kBool  ? ":value:(true false)"
                                       : option.takes == kPath  ? ":path:_files"
                                                                : ":value: ";
        for (const std::string& name : SpellingsOf(option)) {
          cases += fmt::format(" \\\n      '{}[{}]{}'", name, ZshText(option.help), value);
        }
      }
      cases += " ;;\n";
    }
  }
  return fmt::format(R"sh(#compdef mqadmin
# source <(mqadmin completion zsh), or save it as _mqadmin in a directory of $fpath
_mqadmin() {{
  local -a subcommands=(
    'help:Show the flags of a subcommand'
    'completion:Print completion for a shell'
{}  )
  if ((CURRENT == 2)); then
    _describe subcommand subcommands
    return
  fi
  shift words
  ((CURRENT--))
  case $words[1] in
    help) _describe subcommand subcommands ;;
    completion) compadd bash zsh ;;
{}  esac
}}
if [[ $funcstack[1] == _mqadmin ]]; then _mqadmin "$@"; else compdef _mqadmin mqadmin; fi
)sh",
                     names, cases);
}

}  // namespace rmq::mqadmin
