// Keys and mouse.
import { closeDialog, dialog } from "../components/dialog.js";
import { keyTable, listenToKeys } from "../components/keys.js";
import { h } from "../dom.js";
import { t } from "../words.js";
import { element } from "./list.js";
import { AXIS_HEIGHT } from "./picture.js";
import { inSeconds, whatHappened, whoseEvent } from "./texts.js";

export function listenToViewer(page) {
  offerKeys(page);
  listenToFilter(page);
  listenToMouse(page);
  page.part("leave-story").addEventListener("click", () => page.leaveStory());
  page.part("show-found").addEventListener("click", () => page.showFound());
  new ResizeObserver(() => page.showSoon()).observe(page.root);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => page.showSoon());
}

// A key with a sign also has a button, for a screen that is touched.
function offerKeys(page) {
  const shift = (share) => page.moveView((view) => view.move(view.width * share));
  const zoom = (factor) => page.moveView((view) => view.zoom(factor, xOfChosen(page)));
  const help = () =>
    dialog(t`Shortcuts`, () => [
      keyTable([
        ...keys.filter(([, meaning]) => meaning),
        [t`Wheel`, t`Zoom`],
        [t`Drag`, t`Move`],
        [t`Shift + drag`, t`Zoom to what is marked; the same in the strip above the timeline`],
      ]),
      h("footer.row", h("button", { onclick: closeDialog }, t`Close`)),
    ]);
  const keys = [
    ["ArrowLeft", t`Move to earlier times`, () => shift(-0.2)],
    ["ArrowRight", t`Move to later times`, () => shift(0.2)],
    ["ArrowUp", t`The event before`, () => page.chooseInList(-1), "↑"],
    ["ArrowDown", t`The next event`, () => page.chooseInList(1), "↓"],
    ["+", t`Zoom in`, () => zoom(1.6), "+"],
    ["=", "", () => zoom(1.6)], // the key of "+" without Shift
    ["-", t`Zoom out`, () => zoom(1 / 1.6), "−"],
    ["0", t`The whole run`, () => page.moveView((view) => view.showAll()), "↔"],
    ["n", t`Next violation`, () => page.chooseViolation(1)],
    ["p", t`Previous violation`, () => page.chooseViolation(-1)],
    [
      "w",
      t`Why? The events that led to the chosen one`,
      () => page.chosen !== null && page.explain(page.chosen),
    ],
    ["*", t`Bookmark`, () => page.toggleBookmark()],
    ["/", t`Filter`, () => page.part("find").select()],
    ["Escape", t`Clear the story, the choice, the filter`, () => page.clear()],
    ["?", t`Shortcuts`, help, "?"],
  ];
  listenToKeys(keys, () => page.root.isConnected);
  page
    .part("moves")
    .append(
      ...keys
        .filter((key) => key[3])
        .map(([, title, onclick, sign]) =>
          element("button", { title, ariaLabel: title, onclick }, sign),
        ),
    );
}

// Keys zoom to what is chosen, if it is in view.
function xOfChosen({ view, chosen }) {
  const x = chosen === null ? -1 : view.x(chosen.t);
  return x >= 0 && x <= view.width ? x : view.width / 2;
}

function listenToFilter(page) {
  const find = page.part("find");
  find.addEventListener("input", () => page.find(find.value));
  find.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") page.find("");
    if (key === "Escape" || key === "Enter") find.blur();
  });
}

function listenToMouse(page) {
  const picture = page.part("picture");
  const eventAt = (x, y) => {
    const { view } = page;
    const near = page.eventsBetween(view.momentAt(x - 20), view.momentAt(x + 6));
    return page.picture.places.eventAt(x, y, near) ?? null;
  };
  const mark = (range) => {
    page.marked = range;
    page.showSoon();
  };
  const showMarked = (view, range) => {
    const [from, to] = range.map((x) => view.momentAt(x));
    mark(null);
    page.moveView((shown) => shown.show(from, to));
  };
  onDrag(picture, {
    marks: (event) => event.shiftKey || event.offsetY < AXIS_HEIGHT,
    onClick: (x, y) => page.choose(eventAt(x, y)),
    onMove: (pixels) => page.moveView((view) => view.move(-pixels)),
    onMark: mark,
    onMarked: (range) => showMarked(page.view, range),
  });
  const whole = page.overview.view;
  onDrag(page.part("overview"), {
    marks: () => true,
    onClick: (x) => page.moveView((view) => view.center(whole.momentAt(x))),
    onMark: () => {},
    onMarked: (range) => showMarked(whole, range),
  });
  picture.addEventListener("wheel", (event) => onWheel(page, event), { passive: false });
  picture.addEventListener("pointermove", (pointer) => {
    const isDrag = pointer.buttons !== 0;
    showHint(page, pointer, isDrag ? null : eventAt(pointer.offsetX, pointer.offsetY));
  });
  picture.addEventListener("pointerleave", (pointer) => showHint(page, pointer, null));
}

function onWheel(page, event) {
  event.preventDefault();
  const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
  const delta = isSideways ? event.deltaX || event.deltaY : event.deltaY;
  page.moveView((view) =>
    isSideways ? view.move(delta) : view.zoom(Math.exp(-delta / 400), event.offsetX),
  );
}

// Beside the mouse, what is under it.
function showHint(page, { clientX, clientY }, event) {
  const hint = page.part("hint");
  hint.hidden = event === null;
  if (event === null) return;
  hint.textContent = [
    `${inSeconds(event.t, 6)} s`,
    whoseEvent(page.run, event),
    whatHappened(event),
  ]
    .filter((part) => part !== "")
    .join("  ");
  hint.style.left = `${Math.min(clientX + 12, innerWidth - hint.offsetWidth - 8)}px`;
  hint.style.top = `${Math.min(clientY + 16, innerHeight - hint.offsetHeight - 8)}px`;
}

// Tells clicks from drags, and drags that mark something from those that move it.
function onDrag(target, { marks, onClick, onMove, onMark, onMarked }) {
  let drag = null;
  const rangeTo = (x) => [Math.min(drag.from, x), Math.max(drag.from, x)];
  target.addEventListener("pointerdown", (event) => {
    if (event.button !== 0) return;
    target.setPointerCapture(event.pointerId);
    drag = { from: event.offsetX, last: event.offsetX, marks: marks(event), moved: false };
  });
  target.addEventListener("pointermove", ({ offsetX }) => {
    if (drag === null) return;
    drag.moved ||= Math.abs(offsetX - drag.from) > 3;
    if (!drag.moved) return;
    if (drag.marks) onMark(rangeTo(offsetX));
    else onMove(offsetX - drag.last);
    drag.last = offsetX;
  });
  target.addEventListener("pointerup", ({ offsetX, offsetY }) => {
    if (drag === null) return;
    if (!drag.moved) onClick(offsetX, offsetY);
    else if (drag.marks) onMarked(rangeTo(offsetX));
    drag = null;
  });
}
