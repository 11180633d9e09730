using System.CommandLine;

namespace Raft.Host.CommandLine;

/// <summary><c>lock</c>: runs a command while this machine has a lock, as <c>Raft.Host lock</c> does.</summary>
internal static class LockCommands
{
    public const string Name = "lock";

    public static Command Create(ServerOptions options)
    {
        var name = new Argument<string>("name") { Description = "The lock" };
        var command = new Argument<string[]>("command")
        {
            Description = "After --: the command with its arguments. RAFT_LOCK_TOKEN has the fencing token",
            Arity = ArgumentArity.OneOrMore,
        };
        var wait = new Option<string>("--wait")
        {
            Description = "For how many seconds to wait for the lock",
            DefaultValueFactory = static _ => "0",
        };
        var timeToLive = new Option<string>("--ttl")
        {
            Description = "After how many seconds others get it if this machine dies",
            DefaultValueFactory = static _ => "15",
        };
        var all = new Command(Name, "NAME -- COMMAND: run a command while this machine has a lock; it is killed if that is lost")
        {
            name, command, wait, timeToLive,
        };
        all.SetAction((parsed, _) => HostProgram.RunAsync(
            [
                Name,
                .. parsed.GetRequiredValue(options.Urls).Select(static url => $"--url={url}"),
                $"--wait={parsed.GetValue(wait)}",
                $"--ttl={parsed.GetValue(timeToLive)}",
                parsed.GetRequiredValue(name),
                "--",
                .. parsed.GetRequiredValue(command),
            ],
            parsed.InvocationConfiguration.Output,
            parsed.InvocationConfiguration.Error));
        return all;
    }
}
