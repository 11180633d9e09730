// The form that asks for a token, with the reason why one is needed.
import { Action, actionButton, actionStatus } from './action.js';
import { h } from './dom.js';
import { clearToken, getToken, maySendToken, setToken } from './token.js';

// A policy cannot tell a wrong token from one that belongs to a lower role.
const rejection = 'The server did not accept the token for this page. It is wrong, has expired, or lacks the role.';
const exposure = `You cannot sign in here, because ${location.origin} would carry your token in clear text. `
  + 'Use https://, or reach the server at 127.0.0.1, for example through an SSH tunnel.';
const signIn = new Action();

function explain(denial) {
  if (!denial) return 'You may only read. To make changes, sign in with an operator\'s token.';
  if (denial.status === 403) return `You are not allowed to see this. ${denial.message}`;
  return getToken() ? rejection : denial.message;
}

/** Returns the error of the first resource that was denied, if any. */
export const findDenial = resources => resources.find(resource => resource.error?.isDenied)?.error;

/**
 * Shows the form if one of the `resources` was denied, or if the user may only read. `reload` reads the page again with a new
 * token.
 */
export function signInForm({ resources, isReadOnly = false, reload }) {
  const denial = findDenial(resources);
  const onsubmit = event => {
    event.preventDefault();
    const form = event.target;
    signIn.run(async report => {
      const token = form.elements.token.value;
      form.reset();
      const previous = getToken();
      setToken(token);
      report('Signing in…');
      await reload();
      const refusal = findDenial(resources);
      if (!refusal) return;

      // A mistyped token must not end the session that the user had.
      const reason = explain(refusal);
      if (previous === null) clearToken();
      else setToken(previous);
      await reload();
      throw new Error(reason);
    });
  };
  return h('form', { id: 'login', class: 'card', hidden: !denial && !isReadOnly && !signIn.isRunning, onsubmit },
    h('p', { role: 'alert', class: denial && getToken() && 'bad' }, (denial || isReadOnly) && !signIn.status && explain(denial)),
    maySendToken
      ? h('div', { class: 'toolbar' },
        h('label', null, 'Token', h('input', { id: 'token', type: 'password', autocomplete: 'off', required: true })),
        actionButton(signIn, 'Sign in'))
      : h('p', { class: 'bad' }, exposure),
    actionStatus(signIn));
}

export function signOutButton() {
  // A reload discards everything that the token has read.
  const onclick = () => {
    clearToken();
    location.reload();
  };
  return getToken() !== null && h('button', { id: 'sign-out', onclick }, 'Sign out');
}
