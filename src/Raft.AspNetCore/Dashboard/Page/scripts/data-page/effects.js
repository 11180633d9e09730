// The views of a group's timers and of its outbox.
import { actionButton, actionStatus } from '../shared/action.js';
import { h } from '../shared/dom.js';
import { count } from '../shared/format.js';
import { redraw } from '../shared/page.js';
import { readPage } from './api.js';
import { date, detail, id, json, shorten } from './cells.js';
import { actionOf, changeMatching, changeSelected, selectionOf, serverFilters, setPaused } from './effect-changes.js';

function checkbox(route, item) {
  const selection = selectionOf(route);
  const onchange = event => {
    selection[event.target.checked ? 'add' : 'delete'](item.id);
    redraw();
  };
  return h('input', { type: 'checkbox', 'aria-label': `Select ${shorten(item.id)}`, checked: selection.has(item.id), onchange });
}

function describePause(route, { isPaused, isCopy, isPausedBySetting }) {
  return [
    isPaused && (isCopy ? 'Paused, because this data is a copy from another group. ' : 'Paused by an operator. '),
    isPausedBySetting && `Paused by the setting raft.${route.view.path}.paused.`,
  ];
}

// Without a `page`, the list is loading or out of date, and nothing can be changed.
function toolbar(route, page, reload) {
  const action = actionOf(route);
  const button = (text, onclick, props) =>
    actionButton(action, text, { onclick, disabled: !page && !action.isRunning, ...props });
  const pauseText = `${page?.isPaused ? 'Resume' : 'Pause'} the ${route.view.path}`;
  return [
    page && h('p', { id: 'paused', class: 'bad' }, describePause(route, page)),
    h('div', { id: 'actions', class: 'toolbar' },
      button('Retry selected', () => changeSelected('retry', route, page, reload)),
      button('Retry all that match', () => changeMatching('retry', route, reload)),
      button('Drop selected', () => changeSelected('drop', route, page, reload), { class: 'bad' }),
      button('Drop all that match', () => changeMatching('drop', route, reload), { class: 'bad' }),
      button(pauseText, () => setPaused(route, page, reload), { key: 'pause' })),
    actionStatus(action, { id: 'result' }),
  ];
}

const effectView = ({ path, name, noun, filters, identity, time }) => ({
  path,
  name,
  noun,
  filters,
  toolbar,
  parameters: ['parked'],
  title: route => serverFilters(route).parked ? `Parked ${noun}s` : name,
  read: (route, signal) =>
    readPage(route, path, signal, ({ groups: [group] }) => ({ ...group, items: group.next }), serverFilters(route)),
  keyOf: item => item.id,
  columns: route => ({
    Select: item => checkbox(route, item),
    ...identity,
    State: item => [
      h('span', { class: item.lastError && 'bad' }, item.state),
      item.attempts > 0 && `, ${count(item.attempts, 'attempt')}`,
      detail(item.lastError),
    ],
    ...time,
    Body: item => [h('small', { title: item.type }, item.type.split(/[.+]/).at(-1)), json(item.body ?? null)],
  }),
});

export const timers = effectView({
  path: 'timers',
  name: 'Timers',
  noun: 'timer',
  filters: { prefix: 'Start of the name', type: 'Type' },
  identity: { Name: timer => id(timer.id) },
  time: { Due: timer => [date(timer.dueAt), detail(timer.recurrence)] },
});

export const outbox = effectView({
  path: 'outbox',
  name: 'Outbox',
  noun: 'message',
  filters: { 'ordering-key': 'Ordering key', type: 'Type' },
  identity: { 'Ordering key, ID': message => [message.orderingKey && id(message.orderingKey), detail(id(message.id))] },
  time: { Queued: message => date(message.sentAt) },
});

export const effectMenu = (route, summary) => [timers, outbox].flatMap(view => {
  const { count: total, parked, isPaused, isPausedBySetting } = summary?.[view.path] ?? {};
  const showsParked = route.parameters.parked === 'true';
  return [
    {
      text: isPaused || isPausedBySetting ? `${view.name} (paused)` : view.name,
      count: total,
      parameters: { view: view.path },
      isCurrent: route.view === view && !showsParked,
    },
    {
      text: `Parked ${view.noun}s`,
      count: parked,
      isBad: parked > 0,
      parameters: { view: view.path, parked: true },
      isCurrent: route.view === view && showsParked,
    },
  ];
});
