/* login.c: LOGIN: another user from now on, if the server knows him. */
#include <stdlib.h>

#include "base/alloc.h"
#include "tools/client/password_prompt.h"
#include "tools/client/report.h"
#include "tools/cqlsh/shell.h"

void shell_login(shell *s, const char *user, const char *password)
{
    err_info e = {0};
    if (!password && password_ask("Password: ", &s->arena, &password, &e) < 0) {
        shell_fail(s, "%s", e.text);
        return;
    }
    client before = s->client;
    char *name = xstrdup(user), *secret = xstrdup(password);
    client_init(&s->client, &s->options->client, s->interrupted);
    s->client.user = name;
    s->client.password = secret;
    if (shell_connect(s, &e) == 0) {
        client_done(&before);
        free(s->user);
        free(s->password);
        s->user = name;
        s->password = secret;
        return;
    }
    buf text = {0};
    report_connect(&text, s->options->client.host, s->options->client.port, &e);
    shell_fail(s, "%.*s", (int)text.n, (const char *)text.p);
    buf_done(&text);
    client_done(&s->client);
    s->client = before;
    free(name);
    free(secret);
}
