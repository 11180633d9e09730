// The members of the group, with their progress.
import { h } from '../shared/dom.js';
import { duration } from '../shared/format.js';
import { table } from '../shared/layout.js';
import { query } from '../shared/urls.js';
import { addMemberForm, memberButtons, removedMemberStatuses } from './membership.js';

function memberLink({ id, page }, group) {
  const href = page && id !== group.server && new URL(query({ group: group.group }), page).href;
  return href ? h('a', { href, title: `Dashboard of ${id}` }, id) : id;
}

/** Links to the dashboards of members. If a URL is unknown, it gives the server's address. */
export const memberLinks = (members, group) => members.filter(member => member.id !== group.server).map((member, position) =>
  [position > 0 && ', ', memberLink(member, group), !member.page && ` (${member.address.split('@').at(-1)})`]);

function serverCell(member, group) {
  const { address, software, build } = member;
  return [
    memberLink(member, group),
    h('small', null, address, software && `, version ${software.split('+')[0]}`),
    build && h('small', null, `${build.build.replace(/\+\w+/, '')}, ${build.runtime}`),
  ];
}

function roleCell(member, group) {
  const checked = group.integrity?.lastCheck?.replicas.find(replica => replica.id === member.id)?.outcome;
  return [
    group.isStale ? `was ${member.role}` : member.role,
    !member.votes && member.role !== 'nonvoter' && h('small', null, 'nonvoter'),
    (checked === 'outvoted' || checked === 'differs') && h('small', { class: 'bad' }, 'state diverged'),
  ];
}

function roleClass(member, group) {
  if (group.isStale || ['follower', 'nonvoter', 'unknown'].includes(member.role)) return null;
  return member.role === 'leader' ? 'leads' : 'bad';
}

function progressCell({ role, matchIndex, lastContactMs, snapshot }, group) {
  // A leader knows nothing of a server that has not responded since its election.
  const isKnown = matchIndex != null && (role === 'leader' || lastContactMs != null);
  const lag = group.commitIndex - matchIndex;
  return [
    isKnown ? matchIndex : 'unknown',
    isKnown && lag > 0 && h('small', null, `${lag} behind`),
    snapshot && [
      h('small', null, `receiving snapshot: ${snapshot.summary}`),
      h('progress', { max: 100, value: snapshot.percent, 'aria-label': 'Snapshot transfer' }),
    ],
  ];
}

function contactCell(member, group) {
  if (!group.leader || member.role === 'leader') return null;
  if (group.isStale || member.matchIndex == null) return 'unknown';
  return member.lastContactMs == null ? 'before this term' : `${duration(member.lastContactMs)} ago`;
}

export function membersSection(group) {
  const mayOperate = group.mayOperate && !group.wasRemoved && !group.awaitedMembers;
  const columns = [
    { title: 'Server', cell: member => serverCell(member, group) },
    { title: 'Role', cell: member => roleCell(member, group), classOf: member => roleClass(member, group) },
    { title: 'Match index', cell: member => progressCell(member, group) },
    { title: 'Last contact', cell: member => contactCell(member, group) },
    mayOperate && { title: 'Actions', cell: member => memberButtons(member, group) },
  ];
  return h('section', { class: 'card wide members' },
    h('h2', null, 'Members'),
    table({ id: 'members', items: group.members, keyOf: member => member.id, columns: columns.filter(Boolean) }),
    removedMemberStatuses(group, mayOperate),
    mayOperate && !group.leader && !group.isStale
      && h('p', { id: 'needs-leader', class: 'bad' }, 'The members cannot be changed without a quorum.'),
    mayOperate && addMemberForm(group));
}
