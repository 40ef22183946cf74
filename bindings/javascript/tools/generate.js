// Writes src/schema.ts, which has the types and routes of the control API, from the OpenAPI document of a temporary node.
/* global fetch */
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { env } from "node:process";
import { createInterface } from "node:readline";

function findProgram() {
  const built = fs.existsSync("../../build") ? fs.readdirSync("../../build").map((preset) => `../../build/${preset}/ghostnet`) : [];
  const programs = built.filter((path) => fs.existsSync(path) && fs.statSync(path).isFile());
  return env.GN_PROGRAM ?? programs.sort((a, b) => fs.statSync(b).mtimeMs - fs.statSync(a).mtimeMs)[0] ?? "ghostnet";
}

async function readDocument(program) {
  const folder = fs.mkdtempSync(`${tmpdir()}/ghostnet-`);
  // The environment is left out, because its settings could make the node join a network.
  const node = spawn(program, ["run", "-q", "--data-dir", folder, "--listen", "127.0.0.1:0", "--no-mdns", "--no-portmap"],
    { stdio: ["ignore", "pipe", "inherit"], env: { PATH: env.PATH } });
  try {
    await once(node, "spawn");
    for await (const ready of createInterface(node.stdout)) return await (await fetch(`${/api=(\S+)/.exec(ready)[1]}/openapi.json`)).json();
    throw new Error("the node stopped before it was ready");
  } catch (cause) {
    throw new Error(`cannot read the OpenAPI document from ${program}. Run ./dev build, or set GN_PROGRAM`, { cause });
  } finally {
    if (node.pid && node.kill()) await once(node, "exit");
    fs.rmSync(folder, { recursive: true });
  }
}

const quote = (value) => JSON.stringify(value);
const field = (name, required, type) => `${quote(name)}${required ? "" : "?"}: ${type}`;
const object = (fields) => `{ ${fields.join("; ")} }`;

function typeOf(schema) {
  if (schema.$ref) return `Schemas[${quote(schema.$ref.split("/").pop())}]`;
  if (schema.anyOf) return schema.anyOf.map(typeOf).join(" | ");
  if (schema.enum) return schema.enum.map(quote).join(" | ");
  if (schema.items) return `Array<${typeOf(schema.items)}>`;
  if (schema.format === "binary") return "Uint8Array";
  if (schema.properties)
    return object(Object.entries(schema.properties).map(([name, value]) => field(name, schema.required.includes(name), typeOf(value))));
  return schema.type === "integer" ? "number" : schema.type ?? "unknown";
}

function requestType({ parameters, requestBody }) {
  const fields = ["path", "query", "header"].flatMap((place) => {
    const members = parameters.filter((p) => p.in === place).map((p) => field(p.name, p.required, typeOf(p.schema)));
    return members.length ? [field(place, place === "path", object(members))] : [];
  });
  const bodies = Object.values(requestBody?.content ?? {}).map(({ schema }) => typeOf(schema) + (schema.format === "binary" ? " | Blob" : ""));
  return object(bodies.length ? [...fields, field("body", true, bodies.join(" | "))] : fields);
}

function operationType(operation) {
  const successes = Object.entries(operation.responses).filter(([status]) => status.startsWith("2"));
  const { "application/x-ndjson": line, ...bodies } = Object.assign({}, ...successes.map(([, response]) => response.content));
  const response = Object.values(bodies).map(({ schema }) => typeOf(schema)).join(" | ") || "undefined";
  return object([`request: ${requestType(operation)}`, `response: ${response}`, `line: ${line ? typeOf(line.schema) : "never"}`]);
}

const { paths, components } = await readDocument(findProgram());
const operations = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({ ...operation, route: [method.toUpperCase(), path] })));

fs.writeFileSync("src/schema.ts", `// tools/generate.js writes this file from the OpenAPI document.

export interface Schemas {
${Object.entries(components.schemas).map(([name, schema]) => `  ${name}: ${typeOf(schema)};`).join("\n")}
}

export interface Operations {
${operations.map((operation) => `  /** ${operation.summary.replaceAll("*/", "* /")}. */\n  ${operation.operationId}: ${operationType(operation)};`).join("\n")}
}

export const routes: Record<keyof Operations, [method: string, path: string]> = {
${operations.map(({ operationId, route }) => `  ${operationId}: ${quote(route)},`).join("\n")}
};
`);
