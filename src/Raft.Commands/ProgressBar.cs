using System.CommandLine;
using Raft.Actors.Common.Logging;
using Spectre.Console;

namespace Raft.Commands;

/// <summary>The progress of a long command.</summary>
/// <param name="Bytes">The number of bytes transferred so far.</param>
/// <param name="Fraction">The completed share, from 0 to 1; 0 if unknown.</param>
/// <param name="Activity">A new description; null to keep the current one.</param>
/// <param name="IsStep">Whether the bytes and the share start again with the next activity.</param>
internal readonly record struct ProgressReport(long Bytes, double Fraction, string? Activity = null, bool IsStep = false);

/// <summary>Shows a command's progress, rate and time left: as a bar on a terminal, and otherwise as lines on stderr.</summary>
/// <remarks>A timer drives the output, so that a command that waits does not fall silent.</remarks>
internal sealed class ProgressBar(string activity, TimeProvider time)
{
    private static readonly TimeSpan DrawInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StallThreshold = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private ProgressReport _latest = new(0, 0, activity);
    private long _advancedAt = time.GetTimestamp();

    // Stalls are left out, because they would distort the rate and the time left.
    private TimeSpan _transferTime;

    public static Task<T> RunAsync<T>(ParseResult parsed, string activity, Func<Action<ProgressReport>, Task<T>> run)
    {
        var progress = new ProgressBar(activity, TimeProvider.System);
        if (parsed.Output() != Console.Out || Console.IsOutputRedirected)
        {
            return progress.WriteLinesAsync(parsed.Error(), run);
        }

        return AnsiConsole.Progress()
            .AutoClear(true)
            .Columns(new SpinnerColumn(), new ProgressBarColumn(), new TaskDescriptionColumn())
            .StartAsync(context => progress.DrawAsync(context.AddTask(activity, maxValue: 1), run));
    }

    /// <summary>Writes a line every few seconds, so that a short command writes none.</summary>
    internal async Task<T> WriteLinesAsync<T>(TextWriter output, Func<Action<ProgressReport>, Task<T>> run)
    {
        await using var timer = time.CreateTimer(_ => output.WriteLine(Describe().Text), null, LineInterval, LineInterval);
        return await run(Record);
    }

    private async Task<T> DrawAsync<T>(ProgressTask bar, Func<Action<ProgressReport>, Task<T>> run)
    {
        await using var timer = time.CreateTimer(_ => Draw(bar), null, TimeSpan.Zero, DrawInterval);
        return await run(Record);
    }

    private void Draw(ProgressTask bar)
    {
        var (text, fraction) = Describe();
        bar.IsIndeterminate = fraction == 0;
        bar.Value = fraction;
        bar.Description = text.EscapeMarkup();
    }

    private void Record(ProgressReport report)
    {
        lock (_lock)
        {
            var pause = time.GetElapsedTime(_advancedAt);
            if (pause < StallThreshold)
            {
                _transferTime += pause;
            }

            if (_latest.IsStep && report.Activity != _latest.Activity)
            {
                _transferTime = TimeSpan.Zero;
            }

            _advancedAt = time.GetTimestamp();
            _latest = report with { Activity = report.Activity ?? _latest.Activity };
        }
    }

    private (string Text, double Fraction) Describe()
    {
        lock (_lock)
        {
            var pause = time.GetElapsedTime(_advancedAt);
            var isStalled = pause >= StallThreshold;
            var transfer = ProgressText.Describe(_latest.Bytes, _latest.Fraction, isStalled ? TimeSpan.Zero : _transferTime);
            var wait = isStalled ? $", waiting for {(long)pause.TotalSeconds} s" : string.Empty;
            return ($"{OneLine.Of(_latest.Activity!)}: {transfer}{wait}", _latest.Fraction);
        }
    }
}
