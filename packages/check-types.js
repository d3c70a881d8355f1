// Checks types as `tsc` does, except in the files that biome.json excludes. `tsc` can't leave out an imported file.

// @ts-expect-error: the packages are checked without the types of Node.js, which browsers lack
import process from "node:process";
import { API, formatDiagnostics } from "typescript/sync";
import biome from "./biome.json" with { type: "json" };

const untyped = biome.files.includes
  .filter((pattern) => /^!.*\.js$/.test(pattern))
  .map((pattern) => `/${pattern.slice(1)}`);

const api = new API();
const { fileNames, options, errors } = api.parseConfigFile("tsconfig.json");
const program = api.createProgram(fileNames, options);
const typed = fileNames.filter((name) => !untyped.some((path) => name.endsWith(path)));
const problems = [
  ...errors,
  ...program.getProgramDiagnostics(),
  ...program.getSyntacticDiagnostics(typed),
  ...program.getSemanticDiagnostics(typed),
  ...program.getGlobalDiagnostics(),
];

process.stdout.write(formatDiagnostics(problems, program));
process.exitCode = problems.length === 0 ? 0 : 1;
api.close();
