// link.js - shows why the link has ended or cannot send a file, and keeps the link open while the visitor may still choose files.
// The body has the class "unusable" while requests fail, and also the class "ended" after the other computer has reported the end.
"use strict";
{
  const CHECK_MS = 3000;
  const FAILURES_MAX = 2; // The start of a download can abort one request.
  const UNREACHABLE = "This link has ended, or the other computer is unreachable. Ask for a new link if this message stays.";
  let failures = 0;
  let isChecking = false;
  let hasEnded = false;
  let reason = ""; // The other computer's last notice, which stays valid after that computer has gone.

  const request = (method) => fetch("link", { method, keepalive: method === "DELETE" }).catch(() => Response.error());

  const check = async () => {
    if (isChecking) return;
    isChecking = true;
    const { status, headers } = await request("HEAD");
    isChecking = false;
    failures = status === 204 || status === 503 ? 0 : failures + 1;
    hasEnded = hasEnded || status === 410;
    reason = decodeURIComponent(headers.get("X-Notice") || "") || reason;
    const isUnreachable = !hasEnded && failures >= FAILURES_MAX;
    const text = isUnreachable ? `${reason} ${UNREACHABLE}`.trim() : reason;
    const notice = document.getElementById("ended");
    if (notice.textContent !== text) notice.textContent = text;
    document.body.classList.toggle("ended", hasEnded);
    document.body.classList.toggle("unusable", hasEnded || isUnreachable);
  };

  check();
  setInterval(check, CHECK_MS);
  document.addEventListener("click", (event) => event.target.type === "file" && request("PUT"));
  window.addEventListener("pagehide", () => request("DELETE"));
}
