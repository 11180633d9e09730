using System.CommandLine;
using Spectre.Console;

namespace Raft.Commands;

/// <summary>The progress of a long command.</summary>
/// <param name="Fraction">The completed share, from 0 to 1; null if unknown.</param>
/// <param name="Activity">A new description; null to keep the current one.</param>
internal readonly record struct ProgressReport(double? Fraction, string? Activity = null);

/// <summary>Shows a progress bar while a command runs, if the output is a terminal.</summary>
internal static class ProgressBar
{
    public static Task<T> RunAsync<T>(ParseResult parsed, string activity, Func<Action<ProgressReport>, Task<T>> run) =>
        parsed.Output() != Console.Out || Console.IsOutputRedirected
            ? run(static _ => { })
            : AnsiConsole.Progress()
                .AutoClear(true)
                .Columns(new SpinnerColumn(), new ProgressBarColumn(), new PercentageColumn(), new TaskDescriptionColumn())
                .StartAsync(context =>
                {
                    var bar = context.AddTask(activity, maxValue: 1);
                    return run(report =>
                    {
                        bar.IsIndeterminate = report.Fraction is null;
                        bar.Value = report.Fraction ?? 0;
                        bar.Description = report.Activity?.EscapeMarkup() ?? bar.Description;
                    });
                });
}
