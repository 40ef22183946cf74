/* cli/args/examples.c - the examples in the help and the man pages.
 *
 * tests/e2e/help_examples.py runs every example. Each prompt stands for a machine with a running node. The comment
 * "prints WORD" gives a name to the first line of a command's output, and the comment "keeps running" marks a command
 * that does not exit by itself.
 */
#include "cli/args/examples.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"

static const struct {
    const char *topics; /* Each command or group that shows the example, between commas. */
    const char *lines;
} examples[] = {
    {",run,id,stop,",
     "  $ ghostnet run --data-dir one --listen 127.0.0.1:0 --save                      # keeps running\n"
     "  $ ghostnet id --data-dir one                                                   # prints ADDRESS\n"
     "  $ ghostnet run --data-dir two --listen 127.0.0.1:0 --bootstrap ADDRESS --save  # keeps running\n"
     "  $ ghostnet stop --data-dir two\n"},
    {",secrets,", "  $ ghostnet secrets keys\n"
                  "  $ ghostnet run --data-dir one --listen 127.0.0.1:0 --join-space keys/owner.ticket --founders 1  # "
                  "keeps running\n"
                  "  $ ghostnet kv put --data-dir one fleet/colour blue\n"},
    {",pair,connect,folder,folder add,folder offer,folder accept,expose,forward,",
     "  alice$ ghostnet pair --name desktop  # prints CODE and keeps running\n"
     "  bob$   ghostnet pair --join CODE --name laptop\n"
     "  bob$   ghostnet connect desktop\n"
     "  alice$ ghostnet folder add Notes\n"
     "  alice$ ghostnet folder offer Notes laptop --write\n"
     "  bob$   ghostnet folder accept Notes Shared\n"
     "  alice$ ghostnet expose ssh 22 --allow laptop  # keeps running\n"
     "  bob$   ghostnet forward 0 desktop ssh         # keeps running; 'ssh -p' takes the printed port\n"},
    {",status,peers,doctor,logs,top,dashboard,", "  $ ghostnet status\n"
                                                 "  $ ghostnet peers\n"
                                                 "  $ ghostnet doctor\n"
                                                 "  $ ghostnet logs --level warn\n"
                                                 "  $ ghostnet top\n"
                                                 "  $ ghostnet dashboard\n"},
    {",config,config set,config unset,config show,", "  $ ghostnet config set limits.up 2MB\n"
                                                     "  $ ghostnet config set expose.service 'web 8000 ticket'\n"
                                                     "  $ ghostnet config show limits.up\n"
                                                     "  $ ghostnet config unset limits.up\n"},
    {",limits,", "  $ ghostnet limits up=200kB down=2MB\n"
                 "  $ ghostnet limits --save month=50GB\n"
                 "  $ ghostnet limits\n"},
    {",network,network new-key,",
     "  $ ghostnet network new-key team.key\n"
     "  $ ghostnet run --data-dir one --listen 127.0.0.1:0 --network-key team.key --save  # keeps running\n"},
    {",send,receive,", "  alice$ ghostnet send report.pdf        # prints CODE and keeps running\n"
                       "  bob$   ghostnet receive CODE --yes -o Downloads\n"
                       "  alice$ ghostnet send report.pdf --web  # prints URL and keeps running\n"
                       "  bob$   curl -fksS -c cookies -d '' URL  # or open the link in a browser\n"
                       "  bob$   curl -fksS -b cookies -o copy.pdf URL/file/1\n"},
    {",share,fetch,ls,", "  alice$ ghostnet share Photos  # prints LINK\n"
                         "  bob$   ghostnet ls 'LINK'\n"
                         "  bob$   ghostnet fetch 'LINK' -o Holiday\n"},
    {",files,", "  $ ghostnet share Photos  # prints LINK\n"
                "  $ ghostnet files\n"
                "  $ ghostnet files --check\n"
                "  $ ghostnet files --gc --dry-run\n"
                "  $ ghostnet files --unshare 'LINK'\n"},
    {",follow,", "  alice$ ghostnet kv space new --name releases\n"
                 "  alice$ ghostnet kv space invite releases  # prints TICKET\n"
                 "  alice$ ghostnet share Photos --copy       # prints LINK\n"
                 "  alice$ ghostnet kv put releases/latest 'LINK'\n"
                 "  bob$   ghostnet kv space join 'TICKET'\n"
                 "  bob$   ghostnet follow releases/latest album --exec 'ls -l' --once\n"},
    {",folder invite,folder join,folder status,folder members,folder revoke,folder leave,",
     "  alice$ ghostnet folder add Notes\n"
     "  alice$ ghostnet folder invite Notes --write --name bob  # prints TICKET\n"
     "  bob$   ghostnet folder join 'TICKET' Shared\n"
     "  bob$   ghostnet folder status Shared --wait\n"
     "  alice$ ghostnet folder members Notes\n"
     "  alice$ ghostnet folder revoke Notes bob\n"
     "  bob$   ghostnet folder leave Shared\n"},
    {",folder restore,folder trash,", "  alice$ ghostnet folder add Notes\n"
                                      "  alice$ ghostnet folder invite Notes --write --name bob  # prints TICKET\n"
                                      "  bob$   ghostnet folder join 'TICKET' Shared\n"
                                      "  bob$   ghostnet folder status Shared --wait\n"
                                      "  alice$ rm Notes/todo.txt\n"
                                      "  alice$ ghostnet folder status Notes --wait\n"
                                      "  bob$   ghostnet folder trash Shared\n"
                                      "  bob$   ghostnet folder restore Shared todo.txt\n"},
    {",folder list,folder set,folder check,folder conflicts,folder pause,folder resume,",
     "  $ ghostnet folder add Notes\n"
     "  $ ghostnet folder list\n"
     "  $ ghostnet folder check Notes\n"
     "  $ ghostnet folder conflicts Notes\n"
     "  $ ghostnet folder set Notes trash-age=7d\n"
     "  $ ghostnet folder pause Notes\n"
     "  $ ghostnet folder resume Notes\n"},
    {",kv,kv space,kv space new,kv space invite,kv space join,kv space wait,kv space members,kv space writers,"
     "kv space revoke,kv space leave,",
     "  alice$ ghostnet kv space new --name team\n"
     "  alice$ ghostnet kv space invite team --write --name bob  # prints TICKET\n"
     "  bob$   ghostnet kv space join 'TICKET'\n"
     "  bob$   ghostnet kv space wait team\n"
     "  bob$   ghostnet kv put team/db/port 5432 --wait 2\n"
     "  alice$ ghostnet kv get team/db/port\n"
     "  alice$ ghostnet kv space members team\n"
     "  alice$ ghostnet kv space writers team\n"
     "  alice$ ghostnet kv space revoke team bob\n"
     "  bob$   ghostnet kv space leave team\n"},
    {",kv space list,kv space name,kv space unname,", "  $ ghostnet kv space new  # prints SPACE\n"
                                                      "  $ ghostnet kv space name office SPACE\n"
                                                      "  $ ghostnet kv space list\n"
                                                      "  $ ghostnet kv space unname office\n"},
    {",kv watch,", "  $ ghostnet kv space new --name fleet\n"
                   "  $ ghostnet kv put fleet/web/a1 10.1.0.11:8080 --hold  # keeps running\n"
                   "  $ ghostnet kv watch fleet/web/ --after 0              # keeps running\n"
                   "  $ ghostnet kv watch fleet/web/ --exec cat             # keeps running\n"},
    {",kv import,kv export,kv conflicts,", "  $ ghostnet kv space new --name app\n"
                                           "  $ ghostnet kv import app.env --space app\n"
                                           "  $ ghostnet kv export --space app --format env\n"
                                           "  $ ghostnet kv conflicts app\n"},
    {",kv lock,kv space voters,", "  $ ghostnet kv space new --name jobs\n"
                                  "  $ ghostnet kv space voters jobs self\n"
                                  "  $ ghostnet kv lock jobs/backup -- printenv GHOSTNET_FENCE\n"
                                  "  $ ghostnet kv lock jobs/report/monday --once -- echo started\n"},
    {",kv history,kv restore,", "  $ ghostnet kv space new --name shop\n"
                                "  $ ghostnet config set storage.history shop/prices/\n"
                                "  $ ghostnet kv put shop/prices/tea 4\n"
                                "  $ ghostnet kv history shop/prices/\n"
                                "  $ ghostnet kv restore shop/prices/ --prefix --at 10m --dry-run\n"},
    {",kv put,kv get,kv list,kv del,", "  $ ghostnet kv space new --name app\n"
                                       "  $ ghostnet kv put app/db/port 5432\n"
                                       "  $ ghostnet kv get app/db/port\n"
                                       "  $ ghostnet kv list app/db/\n"
                                       "  $ ghostnet kv del app/db/port\n"
                                       "  $ ghostnet kv put colour blue  # uses the default space\n"},
    {",put,get,", "  alice$ ghostnet put 'hello, world'  # prints KEY\n"
                  "  bob$   ghostnet get KEY\n"},
    {",ping,find,", "  alice$ ghostnet id                 # prints ADDRESS\n"
                    "  bob$   ghostnet ping ADDRESS\n"
                    "  alice$ ghostnet put hello          # prints KEY\n"
                    "  bob$   ghostnet find KEY --want value --explain\n"},
    {",provide,providers,", "  alice$ ghostnet provide thumbnails  # keeps running\n"
                            "  bob$   ghostnet providers thumbnails\n"},
    {",publish,subscribe,topics,", "  alice$ ghostnet subscribe news  # keeps running\n"
                                   "  bob$   ghostnet publish news 'the build is ready'\n"
                                   "  alice$ ghostnet topics\n"},
    {",service,service invite,service members,service revoke,service leave,streams,",
     "  $ ghostnet config set expose.service 'wiki 8080 ticket'\n"
     "  $ ghostnet service invite wiki --name bob\n"
     "  $ ghostnet service members wiki\n"
     "  $ ghostnet streams\n"
     "  $ ghostnet service revoke wiki bob\n"
     "  $ ghostnet service leave wiki\n"},
    {",sim,sim run,sim list,", "  $ ghostnet sim list\n"
                               "  $ ghostnet sim run churn --nodes 50 --duration 5m --report churn.html\n"},
    {",sim sweep,sim report,", "  $ ghostnet sim sweep churn --nodes 30 --duration 2m --seeds 1..2 --out study\n"
                               "  $ ghostnet sim report study\n"},
    {",pipe,", "  alice$ ghostnet pipe --listen drop --anyone  # keeps running\n"
               "  alice$ ghostnet id                           # prints ADDRESS\n"
               "  bob$   ghostnet pipe ADDRESS drop\n"},
    {",token,token new,token list,token revoke,", "  $ ghostnet token new prometheus --metrics --ttl 90d\n"
                                                  "  $ ghostnet token list\n"
                                                  "  $ ghostnet token revoke prometheus\n"},
    {",access,", "  $ ghostnet access\n"},
    {",demo,", "  $ ghostnet demo --nodes 8 --size 1MiB\n"},
    {",swarm,swarm up,swarm exec,swarm cut,swarm status,swarm heal,swarm down,", "  $ ghostnet swarm up 3\n"
                                                                                 "  $ ghostnet swarm exec 1 status\n"
                                                                                 "  $ ghostnet swarm cut 2\n"
                                                                                 "  $ ghostnet swarm status\n"
                                                                                 "  $ ghostnet swarm heal\n"
                                                                                 "  $ ghostnet swarm down\n"},
    {",backup,restore,", "  $ ghostnet backup node.backup --passphrase-file passphrase.txt\n"
                         "  $ ghostnet restore node.backup --passphrase-file passphrase.txt --data-dir restored\n"},
};

const char *gn_cli_examples(const char *topic)
{
    char item[64];
    (void)snprintf(item, sizeof item, ",%s,", topic);
    for (size_t i = 0; i < GN_ARRAY_LEN(examples); i++)
        if (strstr(examples[i].topics, item))
            return examples[i].lines;
    return NULL;
}
