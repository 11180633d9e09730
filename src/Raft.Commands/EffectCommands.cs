using System.CommandLine;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;

namespace Raft.Commands;

/// <summary>The <c>outbox</c> and <c>timer</c> commands (docs/operations/data.md).</summary>
internal sealed class EffectCommands
{
    private readonly ServerOptions _options;
    private readonly DataOptions _data;
    private readonly string _path;
    private readonly string _plural;
    private readonly Option[] _filters;
    private readonly Argument<string[]> _ids;
    private readonly Option<bool> _all = new("--all") { Description = "Select all, without a filter" };
    private readonly Option<bool> _yes = CommandHelpers.Yes();

    private EffectCommands(ServerOptions options, string path, string plural, string idName, Option filter)
    {
        _options = options;
        _data = new(options);
        _path = path;
        _plural = plural;
        _ids = new(idName) { Description = "From the list, the log or the health check", Arity = ArgumentArity.ZeroOrMore };
        _filters =
        [
            new Option<bool>("--parked") { Description = "Only those that have failed for good, and wait for an operator" },
            CommandHelpers.NonEmpty<string>("--type", "Only this type, with or without its namespace"),
            filter,
        ];
    }

    public static CliCommand Outbox(ServerOptions options)
    {
        var key = new Option<string>("--ordering-key") { Description = "Only the messages with this ordering key" };
        return new EffectCommands(options, "outbox", "messages", "id", key).Create("outbox");
    }

    public static CliCommand Timer(ServerOptions options)
    {
        var prefix = CommandHelpers.NonEmpty<string>("--prefix", "Only the timers whose names start with this");
        return new EffectCommands(options, "timers", "timers", "name", prefix).Create("timer");
    }

    private CliCommand Create(string name)
    {
        var id = new Argument<string?>(_ids.Name) { Description = "Only this one", Arity = ArgumentArity.ZeroOrOne };
        var list = new CliCommand("list", $"Count each group's {_plural}, and show a page") { id, _data.Limit, _data.Cursor };
        var retry = new CliCommand("retry", $"Try failed or parked {_plural} again now") { _ids, _all };
        var drop = new CliCommand("drop", $"Remove {_plural} for good; by a filter only with --yes") { _ids, _all, _yes };
        foreach (var command in new[] { list, retry, drop })
        {
            Array.ForEach(_filters, command.Add);
        }

        retry.SetAction((parsed, token) => ChangeAsync(parsed, isDrop: false, token));
        drop.SetAction((parsed, token) => ChangeAsync(parsed, isDrop: true, token));
        return new CliCommand(name, $"Show, retry, drop and pause pending {_plural}")
        {
            _options.WithRequest(list, parsed =>
            {
                var query = DataOptions.ToQuery(parsed, [.. _filters, _data.Limit, _data.Cursor]);
                return (HttpMethod.Get, _path + query + DataOptions.Parameter("id", parsed.GetValue(id)));
            }),
            retry,
            drop,
            _options.WithRequest(new("pause", $"Hold back a group's {_plural}"), _ => (HttpMethod.Post, $"{_path}/pause")),
            _options.WithRequest(new("resume", "End a pause, also that of a copy"), _ => (HttpMethod.Post, $"{_path}/resume")),
        };
    }

    private async Task<int> ChangeAsync(ParseResult parsed, bool isDrop, CancellationToken cancellationToken)
    {
        var ids = parsed.GetValue(_ids) ?? [];

        // An unknown option is parsed as an ID.
        var unescaped = parsed.Tokens.Select(static token => token.Value).TakeWhile(static text => text != "--");
        if (ids.Intersect(unescaped).FirstOrDefault(static id => id.StartsWith('-')) is { } unknown)
        {
            throw new UsageException($"{unknown} is not an option; put -- before a name that starts with a dash");
        }

        var isDryRun = isDrop && ids.Length == 0 && !parsed.GetValue(_yes);
        var path = $"{_path}/{(isDrop ? "drop" : "retry")}{DataOptions.ToQuery(parsed, [.. _filters, _all])}"
            + DataOptions.LargestPage + DataOptions.Parameter("dry-run", isDryRun);
        var verb = isDrop ? "dropped" : "requeued";
        var matched = 0;
        var changed = 0;
        try
        {
            foreach (var request in ids.Select(id => path + DataOptions.Parameter("id", id)).DefaultIfEmpty(path))
            {
                await foreach (var page in _data.RequestPagesAsync(parsed, HttpMethod.Post, request, cancellationToken))
                {
                    var result = page.Read<EffectChangeResult>();
                    matched += result.Matched;
                    changed += result.Changed;
                }
            }
        }
        catch (HttpRequestException failure) when (changed > 0)
        {
            throw new HttpRequestException($"{verb} {changed} {_plural}, and then stopped: {failure.Message}", failure);
        }

        var summary = isDryRun ? $"would drop {matched} {_plural}" : $"{verb} {changed} of {matched} {_plural}";
        var rest = isDryRun || changed == matched ? null : $"; the others {(isDrop ? "were gone" : "have no recorded failure")}";
        await parsed.Output().WriteLineAsync(parsed.GetValue(_options.AsJson)
            ? new JsonObject { ["matched"] = matched, ["changed"] = changed }.ToString()
            : summary + rest);
        var problem = isDrop ? DescribeIncompleteDrop(isDryRun, missed: matched - changed) : null;
        if (problem is not null)
        {
            await parsed.Error().WriteLineAsync(problem);
        }

        if (!isDrop && changed > 0)
        {
            await parsed.Error().WriteLineAsync("they are being tried again; the list shows those that still fail");
        }

        return problem is null ? ExitCode.Success : ExitCode.Failure;
    }

    private string? DescribeIncompleteDrop(bool isDryRun, int missed)
    {
        if (isDryRun)
        {
            return "nothing was changed; add --yes to proceed";
        }

        return _path == "timers" && missed > 0
            ? $"{missed} timers fired or changed first, and may have scheduled others; run 'raftctl timer pause', and drop again"
            : null;
    }
}
