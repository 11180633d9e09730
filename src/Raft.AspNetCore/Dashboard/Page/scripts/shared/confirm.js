// The modal dialog that precedes every change.
import { h, render } from './dom.js';

const dialog = document.getElementById('confirmation');

// After Back or Forward, the dialog would describe something that is no longer on the screen.
addEventListener('popstate', () => dialog.close());

/** Asks a question, and returns whether the user chose the button labelled `verb`. Cancel has the focus. */
export function confirm(question, verb, details) {
  // Another action's question must not change while the user reads it.
  if (dialog.open) return Promise.resolve(false);
  render(dialog, [
    h('p', { id: 'confirmation-text' }, question),
    details,
    h('form', { method: 'dialog', class: 'toolbar' },
      h('button', { value: 'no', autofocus: true }, 'Cancel'),
      h('button', { value: 'yes', id: 'yes' }, verb)),
  ]);
  dialog.returnValue = 'no';
  dialog.showModal();
  return new Promise(resolve => dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes'), { once: true }));
}
