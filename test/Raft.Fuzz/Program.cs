using Raft.Fuzz;
using Raft.Fuzz.Running;
using Raft.Fuzz.Targets;

try
{
    var arguments = FuzzArguments.Parse(args);
    await using var targets = new TargetList();
    var failed = false;
    foreach (var name in arguments.Targets.Count > 0 ? arguments.Targets : TargetList.Names)
    {
        // Print the seed first, because a run that runs out of memory prints nothing more.
        Console.WriteLine($"{name}: starting at seed {arguments.Seed}");
        var report = await Fuzzer.RunAsync(await targets.FindAsync(name), arguments.Seed, arguments.Inputs, arguments.TimeLimit);
        failed |= report.Finding is not null;
        Console.WriteLine(report);
    }

    return failed ? 1 : 0;
}
catch (FormatException exception)
{
    Console.Error.WriteLine($"{exception.Message}{Environment.NewLine}{Environment.NewLine}{FuzzArguments.Usage}");
    return 2;
}
