// link.js - shows when the link has ended, and keeps the link open while the visitor may still choose files.
"use strict";
{
  const CHECK_MS = 3000;
  const FAILURES_MAX = 2; // The start of a download can abort one request.
  let failures = 0;
  let isChecking = false;

  const request = (method) => fetch("link", { method, keepalive: method === "DELETE" }).then((response) => response.status, () => 0);

  const check = async () => {
    if (isChecking) return;
    isChecking = true;
    const status = await request("HEAD");
    isChecking = false;
    failures = status === 204 || status === 503 ? 0 : failures + 1;
    const text = status === 410 ? "This link has ended. Ask for a new link."
      : failures >= FAILURES_MAX ? "This link has ended, or the other computer is unreachable. Ask for a new link if this message stays."
      : "";
    const notice = document.getElementById("ended");
    if (notice.textContent !== text) notice.textContent = text;
    document.body.classList.toggle("ended", text !== "");
  };

  check();
  setInterval(check, CHECK_MS);
  document.addEventListener("click", (event) => event.target.type === "file" && request("PUT"));
  window.addEventListener("pagehide", () => request("DELETE"));
}
