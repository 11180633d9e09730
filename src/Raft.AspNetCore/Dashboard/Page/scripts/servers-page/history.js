// The last ten minutes of the group: its leaders, its traffic and its latency.
import { h } from '../shared/dom.js';
import { clock, duration } from '../shared/format.js';
import { lineChart, xOf } from './chart.js';

const colors = ['#4c8dff', '#f0a04b', '#3fb37f', '#c678dd', '#e06c75', '#56b6c2', '#b8a13a'];
// A little more than the interval of the samples, so that their bars overlap.
const barMs = 5100;
const pauseColor = '#6b5b4b';

const rounded = value => value.toFixed(value < 10 ? 1 : 0);

const pointsOf = (samples, name) => samples.map(sample => ({ time: sample.time, value: sample[name] }));

function leaders(samples, period) {
  const led = samples.filter(sample => sample.leader);
  const names = [...new Set(led.map(sample => sample.leader))].sort();
  const colorOf = name => colors[names.indexOf(name) % colors.length];
  const width = xOf(period, period.from + barMs);
  const bar = ({ time, leader }) =>
    h('rect', { key: time, x: xOf(period, time - barMs), width, height: 1, fill: colorOf(leader) },
      h('title', null, `${clock(time)}: ${leader}`));
  // A pause also costs the samples just before and after it.
  const pauses = samples.filter(sample => sample.pausedMs);
  const pauseBar = ({ time, pausedMs }) => h('rect', {
    key: time,
    x: xOf(period, time - pausedMs - barMs),
    width: xOf(period, period.from + pausedMs + 2 * barMs),
    height: 1,
    fill: pauseColor,
  });
  const swatch = fill => h('svg', { viewBox: '0 0 1 1', 'aria-hidden': 'true' }, h('rect', { width: 1, height: 1, fill }));
  const label = 'Leader over time';
  return [
    h('h3', null, 'Leaders'),
    h('div', { class: 'plot' },
      h('svg', { id: 'leaders', role: 'img', 'aria-label': label, viewBox: '0 0 100 1', preserveAspectRatio: 'none' },
        pauses.map(pauseBar), led.map(bar)),
      h('p', { id: 'leader-names', class: 'legend' },
        names.map(name => h('span', { key: name }, swatch(colorOf(name)), name)),
        pauses.length > 0 && h('span', null, swatch(pauseColor), 'this server was paused'),
        samples.slice(1).some(sample => !sample.leader && !sample.pausedMs)
          && h('span', null, '(grey: this server knew no leader)'))),
  ];
}

function traffic(samples, period) {
  const points = pointsOf(samples, 'entriesPerSecond');
  const rates = points.map(point => point.value).filter(value => value != null);
  const latest = points.at(-1)?.value;
  const summary = rates.length > 0
    ? `${latest == null ? 'unknown' : rounded(latest)}, peak ${rounded(Math.max(...rates))}`
    : 'not measured yet';
  return [
    h('h3', null, 'Entries per second ', h('b', { id: 'rate' }, summary)),
    lineChart({ id: 'rates', label: 'Committed entries per second', period, series: [{ points, style: 'one' }] }),
  ];
}

function latency(samples, period) {
  const last = samples.findLast(sample => sample.medianMs != null);
  const summary = !last ? 'no commands yet' : [
    h('span', { class: 'one' }, `median ${rounded(last.medianMs)}`), ', ',
    h('span', { class: 'two' }, `max ${rounded(last.slowestMs)}`),
    last !== samples.at(-1) && ` at ${clock(last.time)}`,
  ];
  const series = [
    { points: pointsOf(samples, 'medianMs'), style: 'one' },
    { points: pointsOf(samples, 'slowestMs'), style: 'two' },
  ];
  return [
    h('h3', null, 'Command latency in ms ', h('b', { id: 'times' }, summary)),
    lineChart({ id: 'latencies', label: 'Median and maximum command latency, in milliseconds', period, series }),
  ];
}

export function historySection({ samples, now }) {
  // The charts span only the samples that there are, so that a new server's are readable too.
  const to = samples.at(-1)?.time ?? now;
  const period = { from: Math.min(samples[0]?.time ?? to, to - 5000), to };
  return h('section', { class: 'card' },
    h('h2', { id: 'history-title' }, `Last ${duration(to - period.from)}`),
    leaders(samples, period),
    traffic(samples, period),
    latency(samples, period));
}
