using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Raft.Actors.Protocol.Payloads;

namespace Raft.TestKit.Checking;

/// <summary>
/// Writes and replays the file of <see cref="ReleaseCheck.Replay"/>. The format is JSON Lines: a header, then one line per
/// command.
/// </summary>
internal sealed class Recording(string file, Func<IStateMachine> factory, IReadOnlyList<object> commands)
{
    private static readonly JsonSerializerOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    private readonly PayloadCodec _codec = new(
        commands.Where(static command => command is not (byte[] or ReadOnlyMemory<byte>))
            .Select(static command => command.GetType()).Distinct());

    private readonly List<string> _applied = [];

    /// <summary>
    /// Applies the commands and records them with their results in the file. If the state machine throws, writes nothing and
    /// returns the failure.
    /// </summary>
    public CheckFailure? Write() => Catch(() =>
    {
        var instance = Start(version: null);
        List<string> lines = [JsonSerializer.Serialize(HeaderOf(instance), Options)];
        foreach (var payload in commands.Select(_codec.Encode))
        {
            var bytes = payload.Bytes.Span;
            var text = payload.Format == PayloadFormat.Json ? Encoding.UTF8.GetString(bytes) : Convert.ToBase64String(bytes);
            lines.Add(JsonSerializer.Serialize(Apply(instance, payload.Format, text), Options));
        }

        File.WriteAllLines(file, lines);
        return null;
    });

    /// <summary>
    /// Replays the recorded commands, and returns the first difference from the recorded results and state hashes, or null if
    /// there is none.
    /// </summary>
    public CheckFailure? Compare() => Catch(() =>
    {
        var lines = File.ReadAllLines(file);
        var header = Parse<Header>(lines.FirstOrDefault() ?? string.Empty);
        var instance = Start(header.Version);
        var now = HeaderOf(instance);
        var origins = $"""
            Recorded by {header.Build} on {header.Runtime} ({file}).
            Replayed by {now.Build} on {now.Runtime}.
            """;
        CheckFailure? formatMismatch = null;
        foreach (var recorded in lines.Skip(1).Select(Parse<Step>))
        {
            var replayed = Apply(instance, recorded.Payload, recorded.Command);
            if (DifferencesOf(recorded, replayed).ToList() is [_, ..] differences)
            {
                return new CheckFailure("it differs from the recording", $"After {LastCommand}", differences, $"""
                    {origins}
                    Replicas would diverge during the upgrade. Restore the old behavior, or put the new one behind a version
                    (IVersionedStateMachine). If only the result's type has changed, delete the file to record it again.
                    """);
            }

            if (recorded.State is { Format: var format } && replayed.State?.Format != format)
            {
                formatMismatch ??= new CheckFailure(
                    "its results equal the recording, but its state cannot be compared",
                    $"After {LastCommand}",
                    [
                        $"the format is {ValueFormatter.Format(replayed.State?.Format)}, "
                            + $"but {ValueFormatter.Format(format)} was recorded",
                    ],
                    $"{origins}\nIf the format was changed intentionally, delete the file to record it again.");
            }
        }

        return formatMismatch;
    });

    private string LastCommand => CheckFailure.DescribeCommand(_applied, _applied.Count);

    private static IEnumerable<string> DifferencesOf(Step recorded, Step replayed)
    {
        if (replayed.Result != recorded.Result)
        {
            var (now, before) = TextDifference.Between(replayed.Result, recorded.Result);
            yield return $"the result is {now}, but {before} was recorded";
        }

        if (replayed.State?.Format == recorded.State?.Format && replayed.State != recorded.State)
        {
            yield return $"the state's hash is {replayed.State!.Hash}, but {recorded.State!.Hash} was recorded";
        }
    }

    private static Header HeaderOf(MachineInstance instance)
    {
        var assembly = instance.Type.Assembly;
        var version = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        return new Header(
            $"{assembly.GetName().Name} {version}",
            $"{RuntimeInformation.FrameworkDescription} ({RuntimeInformation.RuntimeIdentifier})",
            instance.Version);
    }

    private MachineInstance Start(int? version) =>
        new MachineUnderTest(factory, [], [], null, version) { ComparesSnapshots = false }.Start();

    /// <summary>
    /// Decodes and applies a command. It is decoded even while recording, so that the state machine receives exactly what a
    /// server would pass to it.
    /// </summary>
    private Step Apply(MachineInstance instance, PayloadFormat format, string text)
    {
        var bytes = format == PayloadFormat.Json ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String(text);
        var command = _codec.Decode(new EncodedPayload(format, bytes))!;
        _applied.Add(ValueFormatter.Format(command));
        return new Step(format, text, instance.Apply(_applied.Count, command), instance.Hash(_applied.Count));
    }

    private static T Parse<T>(string line) =>
        JsonSerializer.Deserialize<T>(line, Options) ?? throw new JsonException("a line is null");

    private CheckFailure? Catch(Func<CheckFailure?> run)
    {
        try
        {
            return run();
        }
        catch (ThrownByMachineException exception)
        {
            return CheckFailure.FromException(_applied, exception);
        }
        catch (Exception error) when (error is JsonException or PayloadException)
        {
            return new CheckFailure(
                $"{file} is not a recording that this build can read",
                $"After {_applied.Count} commands",
                [error.Message],
                "Use a separate file for Replay, and pass a command of each type that was recorded.",
                error);
        }
    }

    private sealed record Header(string Build, string Runtime, int Version);

    private sealed record Step(PayloadFormat Payload, string Command, string Result, CanonicalHash? State);
}
