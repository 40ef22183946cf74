// Starts an Express server for each Redis URL in the arguments, and prints its port. The servers keep their sessions in connect-redis.
import { once } from "node:events";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";

async function serve(url) {
  // The client does not reconnect, because another test may receive the port of a killed member.
  const client = createClient({ url, socket: { reconnectStrategy: false } });
  client.on("error", (error) => console.error(error.message));
  await client.connect();
  const store = new RedisStore({ client });
  const app = express();
  app.use(session({ store, secret: "test", resave: false, saveUninitialized: false, rolling: true, cookie: { maxAge: 3600000 } }));
  app.get("/login/:user", (request, response, next) => {
    request.session.user = request.params.user;
    request.session.save((error) => (error ? next(error) : client.wait(1, 0).then(() => response.end(), next)));
  });
  app.get("/logout", (request, response) => request.session.destroy(() => response.end()));
  app.get("/count", (request, response) => store.length((error, count) => response.end(String(error ?? count))));
  app.get("/", (request, response) => response.end(request.session.user ?? "nobody"));
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  return server.address().port;
}

console.log((await Promise.all(process.argv.slice(2).map(serve))).join("\n"));
