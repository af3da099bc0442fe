// What tools/lint looks for in JavaScript: likely mistakes, not style. Paths begin at the repository's root.
import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  {
    rules: {
      "array-callback-return": "error",
      eqeqeq: ["error", "smart"],
      "no-self-compare": "error",
      "no-template-curly-in-string": "error",
      "no-unused-vars": ["error", { argsIgnorePattern: "^_", ignoreRestSiblings: true }],
    },
  },
  { files: ["src/**", "sim-tests/**"], languageOptions: { globals: globals.browser } },
  { files: ["tools/**"], languageOptions: { globals: globals.nodeBuiltin } },
  // These tests hand functions to the browser.
  { files: ["tools/system_tests/console/**"], languageOptions: { globals: globals.browser } },
];
