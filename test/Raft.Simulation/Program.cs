using Raft.Simulation.Commands;

try
{
    return args switch
    {
        ["run", .. var options] => RunCommand.Run(options),
        ["replay", .. var options] => ReplayCommand.Run(options),
        ["shrink", .. var options] => ShrinkCommand.Run(options),
        ["scenario", .. var options] => ScenariosCommand.Run(options),
        ["hashes", .. var options] => HashesCommand.Run(options),
        ["mutations", .. var options] => MutationsCommand.Run(options),
        ["detect"] => DetectCommand.Run(),
        _ => throw new UsageException("missing or unknown command"),
    };
}
catch (UsageException exception)
{
    Console.Error.WriteLine(exception.Message);
    if (args is ["run" or "replay" or "shrink" or "scenario" or "hashes" or "mutations", ..])
    {
        return 2;
    }

    Console.Error.WriteLine(
        """
        usage: dotnet run -c Release --project test/Raft.Simulation -- COMMAND

          run [--kind KIND] [--seeds N] [--time S] [--from SEED] [--parallel P] [--seconds S] [--until-violation] [--overlaps]
              runs N seeds of --seconds virtual seconds each (default: 1000 seeds of 60 s), P at a time;
              with --time, starts no seed after that many real seconds; exits with 1 if an invariant is violated;
              the seeds alternate between the kinds product, consensus, durable and storage, unless one is named;
                  --with NAME,NAME skips the seeds whose cluster lacks one of these features, faults or actions
          replay SEED [--kind KIND]
              runs one seed and prints its trace
          shrink SEED [--kind KIND]
              finds a small subset of the seed's faults that still causes the violation; exits with 1 if the seed fails
              replay and shrink can reduce a seed: --faults N,N,... (or none), --clients N, --keys N, --until S,
              --luck N (keeps the faults and redraws all other random choices)
          scenario [FILE...] [--trace]
              runs scenario files (default: all of Scenarios/); exits with 1 if one fails
          hashes [--check] [--kind KIND] [--seeds N] [--parallel P]
              prints the trace hashes of the seeds in Traces/hashes.txt, or of the first N of each kind;
              with --check, exits with 1 if a hash differs from that file
          mutations [--kind KIND] [--seeds N] [--only TEXT,TEXT] [--parallel P] [--record]
              injects bugs into a copy of the library, one at a time; tries the seed or scenario in Traces/detectors.txt,
              then N seeds (default: 2000); --record updates that file;
              exits with 1 if a bug is not detected
        """);
    return 2;
}
