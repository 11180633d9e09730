using Raft.Fuzz;
using Raft.Fuzz.Running;
using Raft.Fuzz.Targets;

try
{
    var arguments = FuzzArguments.Parse(args);
    var names = arguments.Targets.Count > 0 ? arguments.Targets : TargetList.Names;
    if (!Coverage.IsInstrumented && names.Intersect(TargetList.Guided).Any())
    {
        return await Coverage.RunInstrumentedAsync(args);
    }

    Coverage.Attach();
    await using var targets = new TargetList();
    var failed = false;
    foreach (var name in names)
    {
        // Print the seed first, because a run that runs out of memory prints nothing more.
        Console.WriteLine($"{name}: starting at seed {arguments.Seed}");
        var target = await targets.FindAsync(name);
        var report = await Fuzzer.RunAsync(target, arguments.Seed, arguments.Inputs, arguments.TimeLimit);
        failed |= report.Finding is not null;
        Console.WriteLine(report);
        if (target.Corpus is { } corpus)
        {
            Console.WriteLine($"{name}: reached {corpus.Branches} branches, and kept {corpus.Count} inputs");
            if (corpus.Branches == 0)
            {
                Console.Error.WriteLine($"{name}: got no coverage feedback, so it ran blind; check Coverage's instrumentation");
                failed = true;
            }
        }
    }

    return failed ? 1 : 0;
}
catch (FormatException exception)
{
    Console.Error.WriteLine($"{exception.Message}{Environment.NewLine}{Environment.NewLine}{FuzzArguments.Usage}");
    return 2;
}
