using System.CommandLine;
using System.Globalization;
using System.Text;
using Raft.AspNetCore.Keys;
using Raft.Collections.StateMachine;

namespace Raft.Commands;

/// <summary>The <c>kv</c> commands, for the keys of Raft.Host and for an application's dictionaries.</summary>
internal sealed class KeyCommands(ServerOptions servers)
{
    private const long MaxSeconds = KeyValueLimits.MaxTimeToLive / 1000;

    private readonly KeyOptions _options = new(servers);
    private readonly Option<string?> _expect = new("--expect") { Description = "Only if the key has this value" };

    public CliCommand Create()
    {
        var reads = new KeyReadCommands(_options);
        var kv = new CliCommand("kv", "Read and write the keys of Raft.Host, or an application's dictionaries")
        {
            reads.CreateGet(), CreatePut(), CreateRenew(), CreateIncrement(), new KeyDeleteCommand(_options).Create(),
            reads.CreateList(), KeyWatchCommand.Create(_options), reads.CreateExport(), KeyImportCommand.Create(_options),
            CreateQuota(),
        };
        foreach (var command in kv.Subcommands)
        {
            command.Add(_options.Dictionary);
        }

        kv.Add(servers.WithRequest(
            new("dictionaries", "List the groups of keys, and an application's dictionaries"),
            static _ => (HttpMethod.Get, "dictionaries")));
        return kv;
    }

    private static Option<long?> TimeToLive(string description) =>
        CommandHelpers.Number("--ttl", description, 1, MaxSeconds);

    /// <summary>Creates the option for a put's time, whose value is the parameter <c>ttl-ms</c>.</summary>
    private static Option<string?> CreateExpiryChoice() => new("--ttl")
    {
        Description = "Seconds until the key expires, 'keep' or 'permanent'. Default: permanent, but with --expect, a key that "
            + "expires is refused",
        CustomParser = static result =>
        {
            var text = result.Tokens[0].Value;
            if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
                && seconds is > 0 and <= MaxSeconds)
            {
                return KeyRequest.Text(seconds * 1000);
            }

            if (text is not (KeyLine.Keep or KeyLine.Permanent))
            {
                result.AddError($"--ttl must be a whole number from 1 to {MaxSeconds}, 'keep' or 'permanent'");
            }

            return text;
        },
    };

    /// <summary>Reads at most one byte more than a value may have, so that endless input is refused at once.</summary>
    private static async Task<byte[]> ReadStandardInputAsync(CancellationToken cancellationToken)
    {
        var value = new byte[KeyValueLimits.MaxValueBytes + 1];
        await using var input = Console.OpenStandardInput();
        var length = await input.ReadAtLeastAsync(value, value.Length, throwOnEndOfStream: false, cancellationToken);
        return length < value.Length
            ? value[..length]
            : throw new IOException($"standard input has more than {KeyValueLimits.MaxValueBytes} bytes, the limit of a value");
    }

    private CliCommand CreatePut()
    {
        var value = new Argument<string?>("value")
        {
            Description = "The value. Default: read from standard input",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var timeToLive = CreateExpiryChoice();
        var put = new CliCommand("put", "Write a key") { _options.Key, value, _expect, timeToLive };
        put.SetAction(async (parsed, cancellationToken) =>
        {
            var path = _options.PathOf(parsed, _options.KeyOf(parsed))
                + DataOptions.Parameter("ttl-ms", parsed.GetValue(timeToLive))
                + DataOptions.Parameter("expect", parsed.GetValue(_expect));
            var body = parsed.GetValue(value) is { } text
                ? Encoding.UTF8.GetBytes(text)
                : await ReadStandardInputAsync(cancellationToken);
            using var client = servers.ServersOf(parsed);
            return await client.SendAndPrintAsync(parsed, HttpMethod.Put, path, body: body, cancellationToken: cancellationToken);
        });
        return put;
    }

    private CliCommand CreateRenew()
    {
        var timeToLive = TimeToLive("Seconds from now until the key expires");
        timeToLive.Required = true;
        return servers.WithRequest(
            new("renew", "Give a key a new time to live, and keep its value") { _options.Key, _expect, timeToLive },
            parsed => (HttpMethod.Patch, PathOf(parsed, timeToLive) + DataOptions.Parameter("expect", parsed.GetValue(_expect))));
    }

    private CliCommand CreateIncrement()
    {
        var delta = CommandHelpers.Number("--by", "The number to add, which may be negative. Default: 1", long.MinValue);
        var timeToLive = TimeToLive("Seconds until the key expires, unless it has a time already. Default: never");
        return servers.WithRequest(
            new("increment", "Add to a key's number atomically; a missing key counts as 0") { _options.Key, delta, timeToLive },
            parsed => (HttpMethod.Post, PathOf(parsed, timeToLive) + DataOptions.Parameter("add", parsed.GetValue(delta) ?? 1)));
    }

    private CliCommand CreateQuota()
    {
        var size = CommandHelpers.NonEmpty<string?>("--set", "The new quota, such as 256MiB");
        return servers.WithRequest(new("quota", "Show the keys' usage and quota, or set it") { size }, parsed => (
            parsed.GetValue(size) is null ? HttpMethod.Get : HttpMethod.Put,
            _options.PathOf(parsed, "quota") + DataOptions.Parameter("size", parsed.GetValue(size))));
    }

    private string PathOf(ParseResult parsed, Option<long?> timeToLive) =>
        _options.PathOf(parsed, _options.KeyOf(parsed)) + DataOptions.Parameter("ttl-ms", parsed.GetValue(timeToLive) * 1000);
}
