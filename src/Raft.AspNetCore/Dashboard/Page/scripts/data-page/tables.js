// The views of a group with a typed state machine: its tables, their rows and history, and its handlers' costs.
import { bytes } from '../shared/format.js';
import { call, digits, readPage } from './api.js';
import { date, detail, id, json, shorten } from './cells.js';
import { effectMenu, outbox, timers } from './effects.js';
import { link } from './route.js';

const readSummary = async (route, signal) => (await call('GET', route.group, 'tables', { signal })).groups[0];

const tablePath = (route, part) => `tables/${encodeURIComponent(route.parameters.table)}/${part}`;

const historyLink = ({ group, parameters }, key) => link('History', { group, view: 'history', table: parameters.table, key });

const overview = {
  title: () => 'Tables',
  read: (route, signal) => readSummary(route, signal).then(summary => ({ items: summary.tables, bytes: summary.bytes })),
  keyOf: table => table.name,
  columns: ({ group }) => ({
    Table: table => link(table.name, { group, view: 'rows', table: table.name }),
    'Key type': table => table.keyType,
    Rows: table => table.rows.toLocaleString(),
    Size: table => bytes(table.bytes),
  }),
  note: (route, page) => `${bytes(page.bytes)} in total, including indexes, timers and messages.`,
};

const rows = {
  parameters: ['table'],
  required: ['table'],
  filters: { key: 'Key' },
  title: route => route.parameters.table,
  read: (route, signal) => readPage(route, tablePath(route, 'rows'), signal, body => ({ items: body.rows })),
  keyOf: row => row.key,
  columns: route => ({
    Key: row => row.key ? id(row.key) : null,
    Value: row => json(row.value),
    Changes: row => historyLink(route, row.key),
  }),
  // A row that was removed still has a history.
  note: (route, page) => route.filters.key && page.items.length === 0 && historyLink(route, route.filters.key),
};

const history = {
  parameters: ['table', 'key'],
  required: ['table'],
  title: ({ parameters }) => `History of ${parameters.table} ${shorten(parameters.key ?? '')}`,
  related: ({ group, parameters }) => link('All rows', { group, view: 'rows', table: parameters.table }),
  read: (route, signal) => readPage(
    route, tablePath(route, 'history'), signal, body => ({ items: body.changes, reach: body.reach }),
    { key: route.parameters.key }),
  keyOf: change => digits(change.index),
  columns: () => ({
    When: change => [date(change.at), detail(`entry ${digits(change.index)}`)],
    Command: change => [change.command, change.changed?.map(detail)],
    Value: change => change.removed ? 'removed' : json(change.value),
  }),
  note: (route, { reach }) => reach && [
    `The history of ${reach.group} reaches back to entry ${digits(reach.index)}`,
    reach.since && [' of ', date(reach.since)],
    `; ${reach.reason}.`,
  ],
};

const milliseconds = (seconds, runs = 1) => `${(1000 * Number(digits(seconds)) / runs).toFixed(2)} ms`;

const requests = {
  title: () => 'Requests',
  read: (route, signal) => readSummary(route, signal).then(summary => ({ items: summary.requests })),
  keyOf: handler => handler.type,
  columns: () => ({
    Type: handler => id(handler.type),
    Runs: handler => handler.count.toLocaleString(),
    Failed: handler => handler.failures.toLocaleString(),
    Mean: handler => milliseconds(handler.totalSeconds, handler.count),
    Longest: handler => milliseconds(handler.maxSeconds),
    'Rows per run': handler => Math.round(handler.rows / handler.count).toLocaleString(),
  }),
  note: () => 'The handlers that the leader has run since it started, by their total time.',
};

export const tables = {
  views: { tables: overview, rows, history, requests, timers, outbox },
  readSummary,
  menu: (route, summary) => [
    {
      text: 'Tables',
      count: summary?.tables.length,
      parameters: { view: 'tables' },
      isCurrent: [overview, rows, history].includes(route.view),
    },
    { text: 'Requests', count: summary?.requests.length, parameters: { view: 'requests' }, isCurrent: route.view === requests },
    ...effectMenu(route, summary),
  ],
};
