// Draws time series as SVG. A period has the times `from` and `to`.
import { h } from '../shared/dom.js';
import { clock } from '../shared/format.js';

/** The horizontal position of a time, from 0 to 100. */
export const xOf = (period, time) => (time - period.from) / (period.to - period.from) * 100;

// Returns the next 1, 2 or 5 times a power of ten.
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map(factor => factor * power).find(step => step >= value);
}

// Splits a series at the samples that have no value.
function runsOf(points) {
  const runs = [[]];
  for (const point of points) {
    if (point.value == null) runs.push([]);
    else runs.at(-1).push(point);
  }
  return runs.filter(run => run.length > 0);
}

/** Draws lines between two axes. Each series has a CSS class `style`, and `points` with a `time` and a `value`. */
export function lineChart({ id, label, period, series }) {
  const top = roundUp(Math.max(1, ...series.flatMap(({ points }) => points.map(point => point.value ?? 0))));
  const position = ({ time, value }) => `${xOf(period, time).toFixed(2)},${(100 - value / top * 100).toFixed(1)}`;
  // A line needs two points, so the first is doubled. A lone sample then shows as a dot.
  const line = (run, style) =>
    h('polyline', { points: [run[0], ...run].map(position).join(' '), class: run.length === 1 ? `${style} dot` : style });
  const axis = (name, labels) => h('div', { class: name, 'aria-hidden': 'true' }, labels.map(text => h('span', null, text)));
  return h('div', { class: 'plot' },
    axis('y-axis', [top, top / 2, 0].map(value => value.toLocaleString())),
    h('svg', { id, class: 'chart', role: 'img', 'aria-label': label, viewBox: '0 0 100 100', preserveAspectRatio: 'none' },
      [0, 50].map(y => h('polyline', { points: `0,${y} 100,${y}`, class: 'grid' })),
      series.map(({ points, style }) => runsOf(points).map(run => line(run, style)))),
    axis('x-axis', [period.from, (period.from + period.to) / 2, period.to].map(clock)));
}
