using System.CommandLine;
using Raft.Actors.Common.Logging;
using Spectre.Console;

namespace Raft.Commands;

/// <summary>The progress of a long command.</summary>
/// <param name="Bytes">The number of bytes transferred so far.</param>
/// <param name="Fraction">The completed share, from 0 to 1; 0 if unknown.</param>
/// <param name="Activity">A new description; null to keep the current one.</param>
internal readonly record struct ProgressReport(long Bytes, double Fraction, string? Activity = null);

/// <summary>Shows a command's progress, rate and time left: as a bar on a terminal, and otherwise as lines on stderr.</summary>
internal static class ProgressBar
{
    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(5);

    public static Task<T> RunAsync<T>(ParseResult parsed, string activity, Func<Action<ProgressReport>, Task<T>> run) =>
        parsed.Output() != Console.Out || Console.IsOutputRedirected
            ? run(WriteLines(parsed.Error(), activity, TimeProvider.System))
            : AnsiConsole.Progress()
                .AutoClear(true)
                .Columns(new SpinnerColumn(), new ProgressBarColumn(), new TaskDescriptionColumn())
                .StartAsync(context => run(Draw(context.AddTask(activity, maxValue: 1), activity, TimeProvider.System)));

    /// <summary>Returns a receiver that writes a line every few seconds, so that a short command writes none.</summary>
    internal static Action<ProgressReport> WriteLines(TextWriter output, string activity, TimeProvider time)
    {
        var startedAt = time.GetTimestamp();
        var dueAfter = LineInterval;
        return report =>
        {
            activity = report.Activity ?? activity;
            var elapsed = time.GetElapsedTime(startedAt);
            if (elapsed >= dueAfter)
            {
                dueAfter = elapsed + LineInterval;
                output.WriteLine(Describe(activity, report, elapsed));
            }
        };
    }

    private static Action<ProgressReport> Draw(ProgressTask bar, string activity, TimeProvider time)
    {
        var startedAt = time.GetTimestamp();
        return report =>
        {
            activity = report.Activity ?? activity;
            bar.IsIndeterminate = report.Fraction == 0;
            bar.Value = report.Fraction;
            bar.Description = Describe(activity, report, time.GetElapsedTime(startedAt)).EscapeMarkup();
        };
    }

    private static string Describe(string activity, ProgressReport report, TimeSpan elapsed) =>
        $"{OneLine.Of(activity)}: {ProgressText.Describe(report.Bytes, report.Fraction, elapsed)}";
}
