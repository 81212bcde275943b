// A row of the story leads to its moment in a diagram of the messages: to the stretch between two times on its axis.
function stretchAround(frame, second) {
  const times = [...frame.shadowRoot.querySelectorAll("line.grid")].map((line) => (
    { y: line.y1.baseVal.value, second: parseFloat(line.nextElementSibling.textContent) }));
  const labelled = second + 0.00005; // the axis rounds its times, so a moment's own label may lie after it
  const before = times.findLast((each) => each.second <= labelled) ?? times[0];
  const after = times.find((each) => each.second > labelled);
  const last = times.at(-1);
  return { frame, top: before.y, bottom: after?.y ?? last.y + 46, distance: Math.max(second - before.second, (after?.second ?? second) - second) };
}
const CLOSE_ENOUGH = 0.05; // seconds: the close-up is preferred if it has so fine a stretch
for (const row of document.querySelectorAll("[data-second]")) {
  row.addEventListener("click", (event) => {
    const frames = [...document.querySelectorAll(".close-up, .diagram")].filter((frame) => frame.shadowRoot);
    if (!frames.length) { return; } // an older browser draws no diagram
    event.preventDefault();
    const stretches = frames.map((frame) => stretchAround(frame, Number(row.dataset.second)));
    const { frame, top, bottom } = stretches.find((each) => each.distance <= CLOSE_ENOUGH) ?? stretches.at(-1);
    frames.forEach((each) => each.shadowRoot.querySelector(".moment")?.remove());
    const picture = frame.shadowRoot.querySelector("svg"), mark = document.createElementNS(picture.namespaceURI, "rect");
    const place = { class: "moment", x: 1, y: top - 4, width: picture.viewBox.baseVal.width - 2, height: bottom - top + 8 };
    Object.entries(place).forEach(([name, value]) => mark.setAttribute(name, value));
    picture.append(mark);
    frame.closest("details")?.setAttribute("open", "");
    window.history.pushState(null, "", row.hash); // so that "back" returns to the story
    frame.focus({ preventScroll: true });
    mark.scrollIntoView({ block: "center", inline: "start" });
  });
}
