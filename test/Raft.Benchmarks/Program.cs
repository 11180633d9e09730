using Raft.Benchmarks.Availability;
using Raft.Benchmarks.ColdStart;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Coordination;
using Raft.Benchmarks.Deploys;
using Raft.Benchmarks.Distance;
using Raft.Benchmarks.Effects;
using Raft.Benchmarks.Endurance;
using Raft.Benchmarks.Entities;
using Raft.Benchmarks.Expiry;
using Raft.Benchmarks.Failover;
using Raft.Benchmarks.Flood;
using Raft.Benchmarks.Lifecycle;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Micro;
using Raft.Benchmarks.Orders;
using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;
using Raft.Benchmarks.Snapshots;
using Raft.Benchmarks.Tpcc;

// Terminate the child server processes when this process exits, for whatever reason.
var isChild = args is [var first, ..] && (first == "hog" || first.EndsWith("node", StringComparison.Ordinal));
using var end = isChild ? null : ProcessGroup.DisposeAllOnSignal();
try
{
    return args switch
    {
        ["compare", "check", .. var options] => await CompareCommand.CheckAsync(options),
        ["compare", .. var options] => await CompareCommand.RunAsync(options),
        ["cold-start", .. var options] => await ColdStartCommand.RunAsync(options),
        ["failover", .. var options] => await FailoverCommand.RunAsync(options),
        ["lifecycle", .. var options] => await LifecycleCommand.RunAsync(options),
        ["availability", .. var options] => await AvailabilityCommand.RunAsync(options),
        ["distance", .. var options] => await DistanceCommand.RunAsync(options),
        ["micro", .. var options] => MicroCommand.Run(options),
        ["idle", .. var options] => await IdleCommand.RunAsync(options),
        ["steady", .. var options] => await SteadyCommand.RunAsync(options),
        ["soak", .. var options] => await SoakCommand.RunAsync(options),
        ["reads", .. var options] => await ReadsCommand.RunAsync(options),
        ["outbox", .. var options] => await EffectsCommand.RunOutboxAsync(options),
        ["advance", .. var options] => EffectsCommand.RunAdvance(options),
        ["flood", .. var options] => await FloodCommand.RunAsync(options),
        ["overload", .. var options] => await OverloadCommand.RunAsync(options),
        ["expiry", .. var options] => await ExpiryCommand.RunAsync(options),
        ["coordination", .. var options] => await CoordinationCommand.RunAsync(options),
        ["longrun", .. var options] => await LongRunCommand.RunAsync(options),
        ["snapshot", .. var options] => await SnapshotCommand.RunAsync(options),
        ["snapshot-trial", .. var options] => await SnapshotTrialCommand.RunAsync(options),
        ["entities", .. var options] => await EntitiesCommand.RunAsync(options),
        ["millions", .. var options] => await MillionsCommand.RunAsync(options),
        ["orders", .. var options] => await OrdersCommand.RunAsync(options),
        ["orders-quota", .. var options] => await QuotaCommand.RunAsync(options),
        ["orders-replay", .. var options] => await ReplayCommand.RunAsync(options),
        ["tpcc", .. var options] => await TpccCommand.RunAsync(options),
        ["deploy", "check", .. var options] => await DataCheckCommand.RunAsync(options),
        ["deploy", .. var options] => await DeployCommand.RunAsync(options),
        ["registry-node", .. var settings] => await RegistryProcesses.RunNodeAsync(settings),
        ["shop-node", .. var settings] => await RaftShopNode.RunAsync(settings),
        ["postgres-shop-node", var connectionString] => await PostgresShopNode.RunAsync(connectionString),
        ["tpcc-node", .. var settings] => await RaftTpccNode.RunAsync(settings),
        ["postgres-tpcc-node", var connectionString] => await PostgresTpccNode.RunAsync(connectionString),
        ["application-node", var way, var file] => await ApplicationNode.RunAsync(way, file),
        ["hosted-node", .. var settings] => await HostedNode.RunAsync(settings),
        ["coordination-node", .. var settings] => await CoordinationNode.RunRaftAsync(settings),
        ["redis-node", var address] => await CoordinationNode.RunRedisAsync(address),
        ["dictionary-node", .. var settings] => await DictionaryCalls.RunNodeAsync(settings),
        ["files-node"] => await DictionaryApplication.RunAsync(),
        ["entity-node", var hocon] => await EntityNode.RunAsync(hocon),
        ["node", .. var options] => await BenchmarkNode.RunAsync(options),
        ["client-node", var file, .. var contacts] => await ClientNode.RunAsync(file, contacts),
        ["hog", .. var options] => await SteadyCommand.HogAsync(options),
        ["dotnext-node", .. var options] => await DotNextNode.RunAsync(options, sendsRecords: false),
        ["dotnext-records-node", .. var options] => await DotNextNode.RunAsync(options, sendsRecords: true),
        ["kommander-node", .. var options] => await KommanderNode.RunAsync(options),
        _ => Usage(),
    };
}
catch (UsageException exception)
{
    Console.Error.WriteLine(exception.Message);
    return 2;
}
catch (RequestsFailedException exception)
{
    Console.Error.WriteLine(exception.Message);
    return 1;
}

static int Usage()
{
    Console.Error.WriteLine(
        """
        usage: dotnet run -c Release --project test/Raft.Benchmarks -- COMMAND [--directory DIR] [--journal files|sqlite]

          compare   warm sides take alternating turns: ratios with intervals, the cost per request, JSON and SVG files
                    [--sides client,actors,dotnext] [--workloads usual|curve|KEY,KEY] [--turns N] [--seconds S] [--warm-up S]
                    [--rounds N] [--hocon TEXT] [--output PATH]
          compare check  runs each side for a second; exits with 1 if one completes no request [--sides KIND,KIND]
          cold-start  three new hosts: the time to the first write, the writes of the next seconds, and resident memory
                    [--hosts EXECUTABLE,EXECUTABLE] [--rounds N] [--seconds S]
          failover  time from kill -9 of the leader to the next commit, RaftAkka and DotNext, timeouts 150-300 ms and 1-2 s
                    [--times N] [--only PART-OF-NAME]
          lifecycle  pauses when a leader is killed, stopped or frozen, starts, memory, and moving a state, against another build
                     [--only kill,stop,freeze,client,records,entities,memory,growth,bulk,entity-backup,restore-log,restore-state,
                     restart-all,http-lock,get-all,keys,lock]
                     [--against DIRECTORY] [--turns N] [--size BYTES of a state that is moved] [--segments N to restore]
          availability  pauses and elections with slow or blocked servers, and with reset, narrow or long links; 35 minutes
                     [--only restart,restart-replay,blocked,reset,reset-forwarded,burst,delay,kill,kill-proxied,pool-WAY]
                     [--against DIRECTORY] [--turns N]
          distance  reads, watches, large writes and a catch-up with a delay between the servers, versus etcd, which must be
                    installed; needs Linux and ip; run it behind 'unshare -rn'; 10 minutes
                    [--sides host,application,etcd, each with an optional @EXECUTABLE] [--phases requests,watch,writes,catch-up]
                    [--round-trip MILLISECONDS] [--turns N] [--size 128MiB] [--values random|text]
                    [--bandwidth MBIT/S during the catch-up]
          micro     BenchmarkDotNet on the parts that need no disk or network: serializers, log, batches, quorum, reads
                    [--filter GLOB]
          idle      CPU time, memory, start and failover times of idle groups [--seconds S] [--groups N,N] [--hocon TEXT]
          steady    leader changes under load while another process saturates all cores [--minutes M] [--hogs N]
          soak      a long run at half of peak load: throughput, latency, memory and disk usage [--minutes M]
          reads     64 readers at each consistency level alongside 64 writers, on one server and on several [--seconds S]
          outbox    a healthy ordering key's rate beside stuck keys, on one server [--keys N] [--turns N]
          advance   the real time that a RaftTestGroup with a pending timer needs to advance [--hours N]
          flood     fire-and-forget commands to a leader with a slow disk: responses, memory, heartbeats and health afterwards
                    [--commands N] [--bytes 1KiB] [--write-time MILLISECONDS] [--mailbox bounded|unbounded]
          overload  spikes of commands whose handler takes 10 ms; exits with 1 if a target is missed; 3 minutes
                    [--kinds typed,low-level] [--factors 2,4,20] [--seconds S] [--clients 1|2|3]
          expiry    many keys that expire at once, and then 15 s of keys with 1 s to live; exits with 1 if one is read a second
                    late, or a write is refused [--keys N] [--servers N in this process] [--seconds S until the expiry]
          coordination  a lock with 32 callers versus one, and a rate limit versus Redis, which must be installed; 3 minutes
                    [--turns N] [--seconds S]
          longrun   millions of entries into a small state: memory and disk usage over time, and the final restart time
                    [--entries N] [--servers N]
          snapshot  a large key-value state: taking a snapshot under load, installing it on an empty follower, and
                    consistency checks, with latencies and memory [--size 1GiB] [--value 4KiB] [--seconds S]
          snapshot-trial  time and peak memory of a low-level state machine's first snapshot, which a second instance loads
                    [--size 1GiB] [--value 4KiB]
          entities  persistent actors on three RaftAkka servers versus Akka.Persistence.Sql with PostgreSQL: writes by 1, 64
                    and N entities, and their recovery [--entities N] [--events EACH] [--seconds S] [--warm-up S] [--rounds N]
                    [--beside leader|follower] [--payload bytes|json] [--hocon TEXT] [--against EXECUTABLE of another build]
          millions  ten million events of a million entities: disk, memory, restart after a kill, catch-up of an empty server;
                    needs 14 GB of disk [--entities N] [--events EACH] [--hocon TEXT]
          orders    payments on tables versus PostgreSQL with two standbys; memory, snapshot, check and restart; an SVG file
                    [--orders N,N] [--sides raft,indexed,archived,postgres,raft@EXECUTABLE] [--phases payments,snapshot,restart]
                    [--clients N] [--warm-up S] [--turns N] [--seconds S] [--repeat N of the last two phases] [--output PATH]
          orders-quota  fills the tables' quota, and then deletes, takes a snapshot and a backup, and catches up [--memory 1GiB]
          orders-replay  time and memory of replays, as the log archive doubles [--orders N] [--seconds S] [--turns N]
          tpcc      a mix derived from TPC-C versus PostgreSQL with two standbys; loading, a report and point reads; 7 minutes
                    [--warehouses N] [--sides raft,postgres,raft@EXECUTABLE] [--phases report,mix,reads] [--turns N]
                    [--seconds S] [--warm-up S] [--serial N requests whose results are compared]
                    [--reports rows,record,parallel: whole rows, a smaller record, and that on several threads]
          deploy    rolling deploys under load: a new unique index, its rollback, a bad row and a migration [--rows N]
          deploy check   the time for which the data check of a migration keeps a server unready
                    [--rows N] [--sides raft,raft@EXECUTABLE] [--turns N]

        The sides of compare, each as KIND, or as KIND@EXECUTABLE for another build of these benchmarks:
        """);
    Console.Error.WriteLine(SideCatalog.Usage);
    return 2;
}
