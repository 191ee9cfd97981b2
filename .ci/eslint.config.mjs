// ESLint's recommended rules, for scripts that run in a page or in a worker.
import { createRequire } from "node:module";

// "make setup" installs the packages in out/node.
const require = createRequire(new URL("../out/node/", import.meta.url));
const { browser, serviceworker } = require("globals");

export default [
  require("@eslint/js").configs.recommended,
  { languageOptions: { globals: { ...browser, ...serviceworker, webxdc: "readonly" } } },
];
