// The login form.
import * as api from './api.js';
import { isLoopback } from './cluster.js';
import { h } from './dom.js';
import { button, field, form, notice } from './widgets.js';

// problem: why the form is shown, if not simply because a login is required.
// done() is called after a login, and by the Cancel button that an optional login has.
export function loginForm({ problem, optional, done }) {
  async function submit({ role, password }) {
    if (role.includes(':')) throw new Error('A role whose name contains ":" cannot log in here.');
    api.setLogin(role, password);
    try {
      await api.get('session');
    } catch (error) {
      api.clearLogin();
      throw error;
    }
    done();
  }
  return h('section.card.login', h('h1', 'Log in'), form([
    h('p.muted', 'Use a role of the cluster, as in cqlsh.'),
    problem && notice('warning', problem),
    field('Role', h('input', { name: 'role', required: true, autocomplete: 'username', autocapitalize: 'none' })),
    field('Password', h('input', { name: 'password', type: 'password', autocomplete: 'current-password' }),
      location.protocol === 'http:' && !isLoopback(location.hostname)
        && 'This connection is not encrypted. Set admin_encryption_options to protect the password.'),
  ], [optional && button('Cancel', done), h('button.primary', 'Log in')], submit));
}
