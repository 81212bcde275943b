// Assigns a row of the timeline to each operation, by its process or by its node.
// A row has `nameAt`, which gives its name at a position. With `beginsGroup`, it is the first line of a node.
const rowOf = new Int32Array(count), nextInRow = new Int32Array(count);
const sortedNodes = [...nodeNames.keys()].sort((one, other) => nodeNames[one].localeCompare(nodeNames[other], "en", { numeric: true }));
let rows = [], rowHeight = 0;

// One row per process. If there are many, a process reuses the row that became free last, since a client continues
// under a new process number after an operation with an unknown outcome.
const MAX_PROCESSES_WITH_OWN_ROW = 40;
function rowsByProcess() {
  const lifetimes = new Map();
  for (let i = 0; i < count; i++) {
    const lifetime = lifetimes.get(data.process[i]);
    if (lifetime) {
      lifetime.last = Math.max(lifetime.last, complete[i]);
    } else {
      lifetimes.set(data.process[i], { first: invoke[i], last: complete[i] });
    }
  }
  const few = lifetimes.size <= MAX_PROCESSES_WITH_OWN_ROW;
  const order = few ? [...lifetimes.keys()].sort((one, other) => one - other) : [...lifetimes.keys()];
  const busyUntil = [], users = [], rowOfProcess = new Map();
  for (const process of order) {
    const lifetime = lifetimes.get(process);
    let chosen = -1;
    for (let row = 0; row < busyUntil.length && !few; row++) {
      if (busyUntil[row] < lifetime.first && (chosen < 0 || busyUntil[row] > busyUntil[chosen])) { chosen = row; }
    }
    if (chosen < 0) { chosen = users.push([]) - 1; }
    busyUntil[chosen] = lifetime.last;
    users[chosen].push([lifetime.first, process]);
    rowOfProcess.set(process, chosen);
  }
  for (let i = 0; i < count; i++) { rowOf[i] = rowOfProcess.get(data.process[i]); }
  return users.map((each) => ({
    nameAt: (position) => clientName(each[Math.max(0, first(each.length, (n) => each[n][0] > position) - 1)][1]),
  }));
}

// The row of a node has as many lines as it needs for some operations: those in view.
function rowsByNode(operations) {
  const busyUntil = nodeNames.map((_, node) => node ? [-1] : []);
  for (const i of operations) {
    const lines = busyUntil[data.node[i]], free = lines.findIndex((until) => until < invoke[i]);
    rowOf[i] = free < 0 ? lines.length : free;
    lines[rowOf[i]] = complete[i];
  }
  const found = [], tops = [];
  for (const node of [...sortedNodes.filter(Boolean), 0]) {
    tops[node] = found.length;
    busyUntil[node].forEach((_, line) => found.push({ beginsGroup: !line, nameAt: () => line ? "" : nodeNames[node] || "no node" }));
  }
  for (const i of operations) { rowOf[i] += tops[data.node[i]]; }
  return found;
}

// Arranges some operations by their nodes, or else all by their processes.
function arrangeRows(byNode = null) {
  rows = byNode ? rowsByNode(byNode) : rowsByProcess();
  rowHeight = rows.length <= 60 ? 26 : rows.length <= 300 ? 16 : 8;
  const last = new Int32Array(rows.length).fill(-1);
  nextInRow.fill(-1);
  for (const i of byNode ?? rowOf.keys()) {
    if (last[rowOf[i]] >= 0) { nextInRow[last[rowOf[i]]] = i; }
    last[rowOf[i]] = i;
  }
}
arrangeRows();
