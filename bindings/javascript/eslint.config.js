// ESLint checks the compiled modules, which are the sources without their types. tsc checks the types and the global names.
import javascript from "@eslint/js";

export default [
  javascript.configs.recommended,
  { rules: { "eqeqeq": "error", "no-throw-literal": "error", "no-var": "error", "prefer-const": "error" } },
  { files: ["dist/**"], rules: { "no-undef": "off" } },
];
