// ESLint checks the package's sources and tests. It runs in the root of the source tree, because it ignores files outside its directory.
import javascript from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

export default [
  { ignores: ["**/dist/", "**/src/schema.ts"] },
  javascript.configs.recommended,
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ["**/*.ts"] })),
  { rules: { "eqeqeq": "error", "no-throw-literal": "error", "no-var": "error", "prefer-const": "error" } },
  { files: ["tests/**"], languageOptions: { globals: { ...globals.nodeBuiltin, document: "readonly", window: "readonly" } } },
];
