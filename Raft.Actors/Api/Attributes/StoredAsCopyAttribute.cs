namespace Raft;

/// <summary>
/// Declares that the static instances of a type are only templates, so that a row is meant to keep its own copy. Without this
/// attribute such a type is refused, because a stored copy stops being equal to its instance once a release changes that.
/// </summary>
/// <remarks>
/// Do not compare such copies with the instances. A type needs the attribute only if it has several static instances, and is a
/// class without <c>==</c> or, in a row or a dictionary, has several properties. A struct never needs it, and neither does a
/// record with one property, such as <c>Currency(string Code)</c>.
/// </remarks>
/// <example>
/// An account keeps the price at which it was opened:
/// <code>
/// [StoredAsCopy]
/// public sealed record Plan(string Code, decimal Price)
/// {
///     public static readonly Plan Free = new("free", 0), Pro = new("pro", 10);
/// }
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Interface)]
public sealed class StoredAsCopyAttribute : Attribute;
