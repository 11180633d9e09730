// The controls that change the group's members or its leader.
import { Action, actionButton, actionStatus, done, incomplete } from '../shared/action.js';
import { confirm } from '../shared/confirm.js';
import { h } from '../shared/dom.js';
import { request } from '../shared/request.js';
import { groupPath } from '../shared/urls.js';

// The server waits 90 s for a new voter to catch up.
const timeoutMs = 95_000;
const addition = new Action();
const memberActions = new Map();

const memberPath = id => `members/${encodeURIComponent(id)}`;

const isLocked = group => group.isStale || !group.leader;

function actionOf(id) {
  if (!memberActions.has(id)) memberActions.set(id, new Action());
  return memberActions.get(id);
}

const describeMembers = members => members.map(({ id, address, votes }) => `${id} ${address} ${votes}`).sort().join();

// Returns the index of the configuration on which the user decided, so that the leader refuses to change a later one.
async function findConfigurationIndex(group) {
  const { index, servers } = await request('GET', groupPath(group.group, 'members'), {});
  const members = servers.map(server => ({ ...server, votes: server.suffrage === 'voter' }));
  if (describeMembers(members) !== describeMembers(group.members)) {
    throw new Error(`The members of ${group.group} have changed meanwhile, so nothing was done. Check them, and try again.`);
  }
  return index;
}

// A change concerns one group, but a server stops in all of them at once. `suffrage` is what it has in this group now.
async function findDifferences(group, id, suffrage) {
  const differences = await Promise.all((group.groups ?? []).filter(name => name !== group.group).map(async name => {
    const { servers } = await request('GET', groupPath(name, 'members'), {}).catch(() => ({}));
    if (!servers) return `Failed to read the members of ${name}.`;
    const other = servers.find(server => server.id === id)?.suffrage ?? null;
    if (other === suffrage) return null;
    return other ? `In ${name}, ${id} is still a ${other}.` : `In ${name}, ${id} is not a member.`;
  }));
  return differences.filter(Boolean);
}

function run(action, group, { id, verb, question, method = 'POST', path, parameters, pending, result, suffrage }) {
  return action.run(async report => {
    if (!await confirm(question, verb)) return null;
    report(pending);
    const previous = path === 'leader' ? null : await findConfigurationIndex(group);
    await request(method, groupPath(group.group, path), { parameters: { ...parameters, previous }, timeoutMs });
    const differences = path === 'leader' ? [] : await findDifferences(group, id, suffrage);
    return differences.length === 0
      ? done(result)
      : incomplete(`${result} That changed only ${group.group}. ${differences.join(' ')} Each group has its own page.`);
  });
}

function changesOf({ id, votes, role }, group) {
  const isLastVoter = votes && group.members.filter(member => member.votes).length === 1;
  return [
    votes && role === 'follower' && {
      verb: 'Make leader',
      question: `Transfer the leadership of ${group.group} to ${id}?`,
      path: 'leader',
      parameters: { to: id },
      pending: `Transferring the leadership to ${id}…`,
      result: `${id} became the leader.`,
    },
    votes && !isLastVoter && {
      verb: 'Demote',
      question: `Demote ${id} to a nonvoter of ${group.group}? It keeps its data.`,
      path: `${memberPath(id)}/demote`,
      pending: `Demoting ${id}…`,
      result: `${id} was demoted.`,
      suffrage: 'nonvoter',
    },
    !votes && role === 'follower' && {
      verb: 'Promote',
      question: `Promote ${id} to a voter of ${group.group}?`,
      path: `${memberPath(id)}/promote`,
      pending: `Promoting ${id}…`,
      result: `${id} was promoted.`,
      suffrage: 'voter',
    },
    !isLastVoter && {
      verb: 'Remove',
      question: `Remove ${id} from ${group.group}?`,
      method: 'DELETE',
      path: memberPath(id),
      pending: `Removing ${id}…`,
      result: `${id} was removed.`,
      suffrage: null,
    },
  ].filter(Boolean);
}

export function memberButtons(member, group) {
  const action = actionOf(member.id);
  const button = change => actionButton(action, change.verb, {
    'aria-label': `${change.verb}: ${member.id}`,
    disabled: isLocked(group),
    onclick: () => run(action, group, { ...change, id: member.id }),
  });
  return [h('div', { class: 'toolbar' }, changesOf(member, group).map(button)), actionStatus(action)];
}

/** Shows the results of actions whose buttons are gone, as after a removal. */
export const removedMemberStatuses = (group, hasButtons) => [...memberActions]
  .filter(([id]) => !hasButtons || !group.members.some(member => member.id === id))
  .map(([id, action]) => actionStatus(action, { key: id }));

function add(form, group) {
  const id = form.elements['new-id'].value;
  const address = form.elements['new-address'].value.trim();
  const existing = group.members.find(member => member.id === id);
  return run(addition, group, {
    id,
    verb: existing ? 'Change' : 'Add',
    question: existing
      ? `${id} is already a member of ${group.group}, at ${existing.address}. Make it a voter at ${address}?`
      : `Add ${id} at ${address} to ${group.group}, as a voter?`,
    method: 'PUT',
    path: memberPath(id),
    parameters: { address },
    pending: `Waiting up to 90 s for ${id} at ${address} to catch up…`,
    result: `${id} is a voter at ${address}.`,
    suffrage: 'voter',
  });
}

export function addMemberForm(group) {
  const onsubmit = event => {
    event.preventDefault();
    add(event.target, group);
  };
  // Only the button is ever disabled, so that an election does not interrupt typing.
  return h('form', { id: 'add', onsubmit, oninput: () => addition.dismiss() },
    h('div', { class: 'toolbar' },
      h('label', null, 'ID', h('input', { id: 'new-id', placeholder: 'n4', required: true, pattern: '[A-Za-z0-9._\\-]+' })),
      h('label', null, 'Address', h('input', { id: 'new-address', placeholder: '10.0.0.4:4053', required: true })),
      actionButton(addition, 'Add a member', { disabled: isLocked(group) })),
    actionStatus(addition));
}
