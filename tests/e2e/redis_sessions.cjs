// Starts an Express server for each Redis URL in the arguments, and prints its port. The servers keep their sessions in connect-redis.
const { once } = require("node:events");
const { RedisStore } = require("connect-redis");
const express = require("express");
const session = require("express-session");
const Redis = require("ioredis");

async function serve(url) {
  // The client does not reconnect, because another test may receive the port of a killed member.
  const client = new Redis(url, { retryStrategy: null });
  await once(client, "ready");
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

Promise.all(process.argv.slice(2).map(serve)).then((ports) => console.log(ports.join("\n")));
