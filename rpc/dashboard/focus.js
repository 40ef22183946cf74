// focus.js - moves the keyboard focus to the nearest control when the focused control is removed, replaced or hidden.

const CONTROLS = "a[href], button, input, select, textarea, summary";
const isUsable = (element) => element.isConnected && !element.disabled && element.getClientRects().length > 0;
const controlsOf = (element) => [...element.querySelectorAll(CONTROLS)].filter(isUsable);

export function keepFocusIn(main) {
  let focused = null, trail = []; // The trail has each ancestor of `focused`, with the position of `focused` among its controls.

  function restore() {
    if (!focused || isUsable(focused) || ![document.body, focused].includes(document.activeElement)) return;
    for (const { ancestor, position } of trail) {
      const controls = controlsOf(ancestor);
      if (controls.length > 0) return controls[Math.min(position, controls.length - 1)].focus({ preventScroll: true });
    }
    main.focus({ preventScroll: true });
  }

  document.addEventListener("focusin", ({ target }) => {
    focused = target !== main && main.contains(target) ? target : null;
    trail = [];
    for (let ancestor = focused?.parentElement; ancestor && main.contains(ancestor); ancestor = ancestor.parentElement)
      trail.push({ ancestor, position: Math.max(0, controlsOf(ancestor).indexOf(target)) });
  });
  // If the control still exists after it has lost the focus, the user has clicked on the background.
  main.addEventListener("focusout", () => setTimeout(() => {
    if (focused && isUsable(focused) && document.activeElement === document.body) focused = null;
  }));
  new MutationObserver(restore).observe(main, { subtree: true, childList: true, attributeFilter: ["hidden", "disabled"] });
}
