// A line chart of the series in an answer of GET history. A point without data is a gap.
import { eventItems, eventMarkers } from './chart-events.js';
import { pointerHandlers } from './chart-pointer.js';
import { fill, h, keep, svg } from './dom.js';
import * as format from './format.js';

const HEIGHT = 100; // of the SVG, whose width is the number of points; CSS stretches both
const LEGEND_MAX = 6;
const TICK_STEPS_S = [15, 30, 60, 120, 300, 900, 1800, 3600, 7200, 21600, 43200, 86400, 172800];

// The lowest round number that is at least max, and whose half is round too.
function axisTop(max, base) {
  const unit = base ** Math.floor(Math.log(max) / Math.log(base));
  const magnitude = unit * 10 ** Math.floor(Math.log10(max / unit));
  return magnitude * [1, 2, 4, 6, 8, 10].find((step) => step * magnitude >= max * 0.999);
}

// The runs of consecutive values, each as a list of [x, y].
function runsOf(values, top) {
  const runs = [];
  values.forEach((value, i) => {
    if (value === null) return;
    if (i === 0 || values[i - 1] === null) runs.push([]);
    runs.at(-1).push([i, (HEIGHT * Math.max(0, 1 - value / top)).toFixed(1)]);
  });
  return runs;
}

function drawLine(line, values, top) {
  const runs = runsOf(values, top);
  return svg('g', { class: line.faint && 'faint', style: { color: `var(--${line.color})` } },
    line.area && svg('path.area', { d: runs.map((run) => `M${run[0][0]},${HEIGHT}L${run.join(' ')}V${HEIGHT}`).join('') }),
    svg('path.line', { d: runs.map((run) => `M${run.join(' ')}`).join('') }),
    svg('path.line.dots', { d: runs.filter((run) => run.length === 1).map((run) => `M${run}h0`).join('') }));
}

// Labels at round times of the browser's time zone, and below them the days and the name of the zone.
function timeLabels({ start_ms: startMs, step_s: stepS, points }) {
  const spanMs = 1000 * stepS * (points - 1), endMs = startMs + spanMs;
  const tickMs = 1000 * (TICK_STEPS_S.find((s) => 5000 * s >= spanMs) || TICK_STEPS_S.at(-1));
  const text = (ms) => (tickMs >= 86400000 ? format.day(ms) : format.clock(ms).slice(0, tickMs < 60000 ? 8 : 5));
  // Every zone is a whole number of quarter hours from UTC, and its offset can change within the range.
  const strideMs = Math.min(tickMs, 900000), labels = [];
  for (let ms = Math.ceil(startMs / strideMs) * strideMs; ms < startMs + 0.96 * spanMs; ms += strideMs) {
    if ((ms + format.zoneOffsetMs(ms)) % tickMs === 0) {
      labels.push(h('span', { style: { left: `${100 * (ms - startMs) / spanMs}%` } }, text(ms)));
    }
  }
  const ends = (show) => [...new Set([show(startMs), show(endMs)])].join(' – ');
  return [h('div.times', labels), h('div.zone', `${ends(format.day)}, ${ends(format.zone)}`)];
}

// The newest point may be incomplete, so the one before it can stand for the present.
const latest = (values) => values.at(-1) ?? values.at(-2);

const faintLast = (a, b) => Boolean(a.faint) - Boolean(b.faint);

// The lines of the legend, each with its value. Of many lines, it names the highlighted one and the highest.
function legendLines(lines, valueOf) {
  const all = lines.map((line) => ({ ...line, value: valueOf(line) }));
  return all.length <= LEGEND_MAX ? all : all.sort((a, b) => faintLast(a, b) || (b.value ?? -1) - (a.value ?? -1)).slice(0, LEGEND_MAX);
}

// lines: [{series, label, color, area, faint}]. least: the lowest top of the axis. base: 1024 for bytes.
// onpoint(point, anchor) reports what the visitor indicates, for setPoint() of all charts. Both are indexes or null,
// and a selection reaches from one to the other. onzoom(fromMs, toMs) reports a selection that is complete.
// Returns the element, which has the methods setHistory(history, optional new lines), setPoint(point, anchor)
// and annotate(groups of events, the point that the legend shows at rest or null for the present).
export function chart({ title, lines, show, least, base = 10, none = 'No data' }, onpoint, onzoom) {
  const [time, legend, drawing, cursor] = [h('small'), h('div.legend'), h('div'), h('div.cursor', { hidden: true })];
  const [markers, nearby] = [h('div.markers'), h('ul.nearby', { 'aria-label': 'Events at this time' })];
  let history = null, point = null, anchor = null, restingPoint = null, isIndicated = false, groups = [];

  const timeAt = (index) => history.start_ms + 1000 * history.step_s * index;
  const shareAt = (index) => index / (history.points - 1);
  const handlers = pointerHandlers(() => ({ points: history?.points, point, anchor }), (newPoint, newAnchor) => {
    isIndicated = newPoint !== null;
    onpoint(newPoint, newAnchor);
  }, (first, last) => onzoom(timeAt(first), timeAt(last + 1)));
  const help = 'The arrow keys choose a time. With Shift they select a period, and Enter zooms to it.';
  const element = keep(h('section.card.chart', { 'aria-label': title },
    h('div.heading', h('h2', title), time), legend,
    h('div.plot', { role: 'img', 'aria-label': `${title} over time. ${help}`, tabindex: 0, ...handlers }, markers, drawing, cursor),
    nearby));

  element.setPoint = (newPoint, newAnchor = null) => {
    if (!history) return;
    // The visitor may have indicated a point of the previous range, which had more.
    [point, anchor] = [newPoint, newAnchor].map((index) => (index === null ? null : Math.min(index, history.points - 1)));
    const [first, last] = [Math.min(point, anchor ?? point), Math.max(point, anchor ?? point)], shown = point ?? restingPoint;
    cursor.hidden = point === null;
    Object.assign(cursor.style, { left: `${100 * shareAt(first)}%`, width: `${100 * shareAt(last - first)}%` });
    fill(time, shown !== null && format.time(timeAt(shown)));
    const valueOf = ({ series }) => (shown === null ? latest(history.series[series]) : history.series[series][shown]);
    fill(legend, legendLines(lines, valueOf).map(({ label, color, faint, value }) => h('span', { class: faint && 'faint' },
      h('i', { style: { background: `var(--${color})` } }), label, ' ', h('strong', show(value)))));
    fill(nearby, isIndicated && point !== null && eventItems(groups, shareAt(point)));
  };

  element.annotate = (newGroups, newRestingPoint = null) => {
    [groups, restingPoint] = [newGroups, newRestingPoint];
    fill(markers, eventMarkers(groups));
    element.setPoint(point, anchor);
  };

  element.setHistory = (newHistory, newLines = lines) => {
    [history, lines] = [newHistory, newLines];
    const all = lines.flatMap((line) => history.series[line.series]).filter((value) => value !== null);
    const top = axisTop(all.reduce((a, b) => Math.max(a, b), least), base);
    fill(drawing,
      h('div.grid', [top, top / 2, 0].map((value) => h('div', h('span', all.length > 0 && (value ? show(value) : 0))))),
      svg('svg', { viewBox: `0 0 ${history.points - 1} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
        [...lines].sort(faintLast).map((line) => drawLine(line, history.series[line.series], top)).reverse()),
      timeLabels(history),
      all.length === 0 && h('p.empty', none));
    element.setPoint(point, anchor);
  };
  return element;
}
