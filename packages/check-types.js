// Checks types as `tsc` does, except in the files that biome.json excludes. `tsc` can't leave out an imported file.

import ts from "typescript";

/** @param {string} path */
const read = (path) => ts.readConfigFile(path, ts.sys.readFile).config;

/** @type {string[]} */
const patterns = read("biome.json").files.includes;
const untyped = patterns.filter((pattern) => /^!.*\.js$/.test(pattern)).map((pattern) => `/${pattern.slice(1)}`);

const { fileNames, options, errors } = ts.parseJsonConfigFileContent(
  read("tsconfig.json"),
  ts.sys,
  ts.sys.getCurrentDirectory(),
);
const program = ts.createProgram(fileNames, options);
const problems = fileNames
  .filter((name) => !untyped.some((path) => name.endsWith(path)))
  .flatMap((name) => ts.getPreEmitDiagnostics(program, program.getSourceFile(name)))
  .concat(errors);

ts.sys.write(ts.formatDiagnostics(problems, ts.createCompilerHost(options)));
ts.sys.exit(problems.length === 0 ? 0 : 1);
