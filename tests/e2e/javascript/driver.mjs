// driver.mjs - the settings from javascript.py, and the actions that javascript.py performs on the first node.
import { once } from "node:events";

export const settings = JSON.parse(process.argv[2]);

export async function perform(action) {
  console.log(action);
  await once(process.stdin.ref(), "data");
  process.stdin.unref();
}
