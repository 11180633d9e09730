using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;
using System.Globalization;

namespace Raft.Commands;

/// <summary>The <c>lock NAME -- COMMAND</c> command: runs a command while holding a distributed lock.</summary>
internal static class LockCommand
{
    private const int DefaultTimeToLive = 15;
    private const int MaxTimeToLive = 86_400;

    public static CliCommand Create(ServerOptions options)
    {
        var name = new Argument<string>("name") { Description = "The lock's name, in a lock group (host.lock-groups)" };
        var childCommand = new Argument<string[]>("command")
        {
            Description = "After --: the command and its arguments. RAFT_LOCK_TOKEN contains the fencing token",
            Arity = ArgumentArity.OneOrMore,
        };
        var wait = CommandHelpers.Number("--wait", "Seconds to wait for the lock. Default: 0", 0, int.MaxValue);
        var ttl = CommandHelpers.Number(
            "--ttl", $"Seconds until the lock expires if this machine fails. Default: {DefaultTimeToLive}", 1, MaxTimeToLive);
        var command = new CliCommand("run", "NAME -- COMMAND: run a command while holding a lock; kill it if the lock is lost")
        {
            name, childCommand, wait, ttl,
        };
        command.WithAction(async parsed =>
        {
            // Require --, because the parser would otherwise treat the child command's options as our own.
            var commandLine = parsed.GetRequiredValue(childCommand);
            if (parsed.Tokens.SkipWhile(static token => token.Type != TokenType.DoubleDash).Count() != commandLine.Length + 1
                || string.IsNullOrWhiteSpace(commandLine[0]))
            {
                throw new UsageException("use lock run NAME -- COMMAND, such as lock run backup -- ./backup.sh /data");
            }

            using var client = ServerClient.Create(Timeout.InfiniteTimeSpan, options.VariablesOf(parsed));
            var timeToLive = TimeSpan.FromSeconds(parsed.GetValue(ttl) ?? DefaultTimeToLive);
            var httpLock = new HttpLock(client, options.UrlsOf(parsed), parsed.GetRequiredValue(name), timeToLive);
            if (await httpLock.TryAcquireAsync(TimeSpan.FromSeconds(parsed.GetValue(wait) ?? 0)) is { } reason)
            {
                await parsed.Error().WriteLineAsync(OneLine.Of(reason));
                return ExitCode.Failure;
            }

            var exit = await RunWhileHeldAsync(httpLock, commandLine, parsed.Error());
            await httpLock.ReleaseAsync();
            return exit;
        });
        var show = options.WithRequest(
            new("show", "Show a lock's holders and waiters") { name }, parsed =>
                (HttpMethod.Get, $"locks/{parsed.Escaped(name)}"));
        return new CliCommand("lock", "Use and show distributed locks") { command, show };
    }

    private static async Task<int> RunWhileHeldAsync(HttpLock httpLock, string[] command, TextWriter error)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1)) { UseShellExecute = false };
        start.Environment["RAFT_LOCK_TOKEN"] = httpLock.Token.ToString(CultureInfo.InvariantCulture);
        using var process = new SupervisedProcess(start);
        try
        {
            process.Start();
        }
        catch (System.ComponentModel.Win32Exception failure)
        {
            await error.WriteLineAsync(OneLine.Of($"failed to start {command[0]}: {failure.Message}"));
            return ExitCode.Failure;
        }

        // Even if this process is asked to terminate, the lock is released only after the command has exited.
        using var stopRenewal = new CancellationTokenSource();
        var renewal = httpLock.RenewAsync(stopRenewal.Token);
        var exit = process.WaitForExitAsync(remaining => error.WriteLine(OneLine.Of(
            $"{command[0]} has exited; raftctl holds the lock until its background processes have too: "
            + string.Join(", ", remaining))));
        if (await Task.WhenAny(exit, renewal) == renewal)
        {
            // The command is unsafe to run without the lock, so it gets no grace period.
            process.Kill();
            await exit;
            await error.WriteLineAsync(OneLine.Of($"{command[0]} was killed: {await renewal}"));
            return ExitCode.Failure;
        }

        await stopRenewal.CancelAsync();
        await renewal;
        return await exit;
    }
}
