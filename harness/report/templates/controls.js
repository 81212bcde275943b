// Pointer, keyboard and button controls of the timeline.
function under(event) {
  const box = bars.getBoundingClientRect(), row = Math.floor((event.clientY - box.top - 2) / rowHeight);
  const x = scale(bars.clientWidth), at = event.clientX - box.left;
  let found = -1;
  for (let i = firstInView(); i < count && begins[i] <= to; i++) {
    if (rowOf[i] !== row || !shown(i)) { continue; }
    const left = x(begins[i]), right = data.span[i] ? Math.max(x(ends[i]), left + 3) : left + 10 + TAIL_WIDTH;
    const inside = at >= left - 1 && at <= right + (status(i) === 2 ? TAIL_WIDTH : 1);
    if (inside && (found < 0 || marks.has(i) || !marks.has(found))) {
      found = i;
    }
  }
  return found;
}
function showTip(event, i) {
  tip.hidden = i < 0;
  if (i < 0) { return; }
  tip.replaceChildren();
  describe(i).forEach((line, number) => {
    const part = document.createElement(number ? "span" : "b");
    part.textContent = line;
    if (number && marks.has(i) && line === marks.get(i).why) { part.className = "mark"; }
    tip.append(part, document.createElement("br"));
  });
  const box = find("explorer").getBoundingClientRect();
  const left = event.clientX - box.left + 16, top = event.clientY - box.top + 18;
  tip.style.left = Math.max(0, Math.min(left, box.width - tip.offsetWidth - 8)) + "px";
  tip.style.top = (top + tip.offsetHeight > box.height + 60 ? top - tip.offsetHeight - 34 : top) + "px";
}
let held = null;
stage.addEventListener("pointerdown", (event) => {
  if (event.target !== bars) { return; }
  held = { x: event.clientX, from, to, moved: false };
  stage.setPointerCapture(event.pointerId);
});
stage.addEventListener("pointermove", (event) => {
  if (held) {
    const shift = (held.x - event.clientX) / (bars.clientWidth - GUTTER) * (held.to - held.from);
    held.moved = held.moved || Math.abs(event.clientX - held.x) > 3;
    stage.classList.toggle("dragging", held.moved);
    if (held.moved) { lookAt(held.from + shift, held.to + shift); showTip(event, -1); }
    return;
  }
  pointAt(timeAt(from + (event.clientX - bars.getBoundingClientRect().left - GUTTER) / (bars.clientWidth - GUTTER - MARGIN) * (to - from)));
  const i = under(event);
  if (i !== hovered) { hovered = i; schedule(); }
  showTip(event, i);
});
stage.addEventListener("pointerup", (event) => {
  if (held && !held.moved) { const i = under(event); if (i >= 0) { focusOn(i); } }
  held = null; stage.classList.remove("dragging");
});
stage.addEventListener("pointercancel", () => { held = null; });
stage.addEventListener("pointerleave", (event) => { hovered = -1; showTip(event, -1); schedule(); });
stage.addEventListener("wheel", (event) => {
  if (Math.abs(event.deltaX) > Math.abs(event.deltaY) || event.shiftKey) {
    pan((event.deltaX || event.deltaY) / 900);
    event.preventDefault();
    return;
  }
  const box = bars.getBoundingClientRect();
  const share = Math.max(0, (event.clientX - box.left - GUTTER) / (box.width - GUTTER - 12));
  zoom(Math.exp(event.deltaY / 500), from + (to - from) * share);
  event.preventDefault();
}, { passive: false });
stage.addEventListener("dblclick", () => zoom(0.4, pivot()));
const jump = (event) => {
  const share = (event.clientX - overview.getBoundingClientRect().left) / overview.clientWidth;
  const middle = lowest() + share * (highest() - lowest()), width = to - from;
  lookAt(middle - width / 2, middle + width / 2);
};
overview.addEventListener("pointerdown", (event) => {
  overview.setPointerCapture(event.pointerId);
  jump(event);
});
overview.addEventListener("pointermove", (event) => { if (event.buttons) { jump(event); } });

// Buttons and keys do the same things.
const acts = {
  home, all: everything, next: () => step(1), previous: () => step(-1),
  left: () => pan(-0.25), right: () => pan(0.25),
  in: () => zoom(0.6, pivot()), out: () => zoom(1.6, pivot()), after: () => neighbour(1), before: () => neighbour(-1),
  match: nextMatch,
};
const keys = {
  ArrowLeft: "left", ArrowRight: "right", "+": "in", "=": "in", "-": "out", Home: "home", a: "all",
  n: "next", p: "previous", ".": "after", ",": "before",
};
document.querySelectorAll("[data-act]").forEach((button) => {
  button.addEventListener("click", () => acts[button.dataset.act]());
});
stage.addEventListener("keydown", (event) => {
  const act = event.ctrlKey || event.metaKey || event.altKey ? null : keys[event.key];
  if (act) { acts[act](); event.preventDefault(); }
});
document.querySelectorAll("[data-position]").forEach((button) => button.addEventListener("click", () => {
  const position = Number(button.dataset.position);
  const number = spots.findIndex((each) => each.marks.some((mark) => mark[0] === position));
  if (number >= 0 && number !== spot) { show(number); }
  find("history").scrollIntoView();
  stage.focus({ preventScroll: true });
  const i = indexOf(position);
  if (i < 0) {
    says.textContent = "Position " + position + " is outside the part of the history on this page.";
    return;
  }
  const width = Math.min(to - from, begins === time ? Infinity : 200);
  lookAt(begins[i] - width / 2, begins[i] + width / 2);
  focusOn(i);
}));
if (spots.length > 1) {
  spots.forEach((each, number) => {
    const button = document.createElement("button");
    button.type = "button"; button.textContent = each.name;
    button.addEventListener("click", () => show(number));
    find("spots").append(button);
  });
}
// Filters by key, process, function and node. Several processes are separated by spaces or commas.
const chosenKeys = (text) => {
  const numbers = [...data.keys.keys()], exact = numbers.filter((key) => data.keys[key] === text);
  return new Set(exact.length ? exact : numbers.filter((key) => data.keys[key].includes(text)));
};
const filters = {
  key: chosenKeys,
  process: (text) => new Set(text.split(/[\s,]+/).map((name) => Number(Object.keys(data.clients).find((each) => data.clients[each] === name) ?? name))),
  function: (text) => new Set([data.functions.indexOf(text)]),
  node: (text) => new Set([nodeNames.indexOf(text)]),
};
function choose(name) {
  const text = find("filter-" + name).value.trim();
  filter[name] = text ? filters[name](text) : null;
}
Object.keys(filters).forEach((name) => find("filter-" + name).addEventListener("input", () => {
  choose(name);
  preselected = preselected && name !== "key";
  density = null; schedule();
}));
find("filter-function").append(...data.functions.map((name) => new Option(name)));
find("key-names").append(...data.keys.slice(0, 1000).map((name) => new Option(name)));
find("filter-key").parentElement.hidden = !data.key;
find("filter-node").append(...sortedNodes.filter(Boolean).map((node) => new Option(nodeNames[node])));
find("filter-node").parentElement.hidden = find("rows-choice").hidden = !data.node;
find("by-node").addEventListener("change", (event) => {
  if (!event.target.checked) { arrangeRows(); } // the rows of nodes are arranged for each frame
  schedule();
});

find("time-choice").hidden = !time;
find("points-choice").hidden = !data.rank;
find("points").addEventListener("change", schedule);
find("by-time").addEventListener("change", (event) => {
  const axisNow = event.target.checked ? time : invoke;
  if (axisNow === begins) { return; }
  // The operations that begin in the view stay in it.
  const first = begins.findIndex((at) => at >= from), last = begins.findLastIndex((at) => at <= to);
  begins = axisNow;
  ends = event.target.checked ? timeEnd : complete;
  density = null; measure();
  if (first < 0 || last < first) { home(); } else { lookAt(begins[first], Math.max(begins[last], ends[first])); }
});
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => { readColours(); schedule(); });
new ResizeObserver(() => { density = null; schedule(); }).observe(find("explorer"));
