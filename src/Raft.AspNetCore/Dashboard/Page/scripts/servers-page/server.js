// The facts about the server that serves the page, and the events that it has seen.
import { Action, actionButton, actionStatus, done } from '../shared/action.js';
import { confirm } from '../shared/confirm.js';
import { h } from '../shared/dom.js';
import { bytes, clock } from '../shared/format.js';
import { request } from '../shared/request.js';
import { groupPath } from '../shared/urls.js';

// The server waits ten minutes for a snapshot.
const snapshotTimeoutMs = 605_000;
const snapshotAction = new Action();

function factsOf(group) {
  const { archive, disk, integrity, restore, snapshot } = group;
  return Object.entries({
    Id: group.server ?? 'unknown',
    Log: group.lastLogIndex >= group.firstLogIndex ? `entries ${group.firstLogIndex} to ${group.lastLogIndex}` : 'empty',
    Applied: `${group.lastApplied ?? 'none'}`,
    Snapshot: snapshot ? `up to entry ${snapshot.index}, ${bytes(snapshot.size)}` : 'none',
    'Last check': integrity && (integrity.lastCheck?.summary ?? integrity.notChecked ?? 'none yet'),
    Repairs: integrity?.repairs,
    Disk: disk && `${bytes(disk.free)} free of ${bytes(disk.total)}`,
    'Log archive': archive && [archive.summary, archive.problem].filter(Boolean).join('. '),
    Restore: restore && `${bytes(restore.bytesReceived)} of ${bytes(restore.bytes)}`,
    'In progress': group.dataProgress?.join('; '),
    'Data check': group.releaseConflict,
    'Not serving': group.notServing,
  }).filter(([, value]) => value);
}

const takeSnapshot = ({ group, server }) => snapshotAction.run(async report => {
  if (!await confirm(`Take a snapshot of ${group} on ${server}?`, 'Take a snapshot')) return null;
  report('Taking a snapshot…');
  const { index } = await request('POST', groupPath(group, 'snapshots'), { timeoutMs: snapshotTimeoutMs });
  return done(`The snapshot covers the entries up to ${index}.`);
});

export function serverSection(group) {
  // Operators copy these values, such as the latest time to restore, which changes with every poll.
  const fact = ([name, value]) => h('div', { key: name }, h('dt', null, name), h('dd', { holdsSelection: true }, value));
  const event = ({ time, text, isWarning }) =>
    h('li', { key: `${time} ${text}`, class: isWarning && 'bad' }, h('time', null, clock(time)), text);
  return h('section', { class: 'card' },
    h('h2', null, 'This server'),
    h('dl', { id: 'server' }, factsOf(group).map(fact)),
    group.mayOperate && !group.wasRemoved && h('div', { class: 'toolbar' }, actionButton(
      snapshotAction, 'Take a snapshot', { id: 'take-snapshot', disabled: group.isStale, onclick: () => takeSnapshot(group) })),
    actionStatus(snapshotAction),
    h('h2', null, 'Events'),
    h('ol', { id: 'events', tabindex: 0, 'aria-label': 'Events' }, group.events.map(event)));
}
